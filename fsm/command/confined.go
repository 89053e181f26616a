package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Confined runs a script with the permissions of a restricted user. As in Redis, a forbidden call
// returns an error, which the script can catch.
type Confined struct {
	Op       Op       `inspect:"command"`  // a Script
	Names    []string `inspect:"names"`    // prefixes of the allowed names; "" allows all
	Channels []string `inspect:"channels"` // prefixes of the channels that it may publish to
	// Commands lists the allowed commands in lower case. It is ignored if AnyCommand is set.
	Commands   []string `inspect:"commands"`
	AnyCommand bool     `inspect:"any_command"`
	// Full means that the state is at its size limit. Calls that add names or elements are rejected
	// until the script has changed something. From machine version 8 on, nodes use Restricted instead.
	Full bool `inspect:"full"`
}

// Kind implements Op.
func (Confined) Kind() Kind { return KindConfined }

// ReadOnly implements Op.
func (o Confined) ReadOnly() bool { return o.Op != nil && o.Op.ReadOnly() }

// Bytes implements Sized. It does not include the script.
func (o Confined) Bytes() int { return bytesOfTexts(o.Names, o.Channels, o.Commands) }

func bytesOfTexts(lists ...[]string) (size int) {
	for _, list := range lists {
		for _, text := range list {
			size += len(text) + 3
		}
	}
	return size
}

func (o *Confined) code(c *coder) {
	c.inner(&o.Op, func(kind Kind) bool { return kind == KindScript })
	for _, texts := range [...]*[]string{&o.Names, &o.Channels, &o.Commands} {
		list(c, texts, func(c *coder, text *string) { c.Text(text) })
	}
	c.Bool(&o.AnyCommand)
	c.Bool(&o.Full)
}

func init() {
	introduce(versions.CompactLocks, "confined", anywhere[Confined], dependsOnParts, confinedProfile,
		noEvents)
	introduce(versions.Capacity, "glob_confined", anywhere[GlobConfined], dependsOnParts,
		func(o GlobConfined, p Profile) Profile { return p.wrapping(o.Op) }, noEvents)
}

func confinedProfile(o Confined, p Profile) Profile { return p.wrapping(o.Op) }

// KindGlobConfined is the kind of GlobConfined.
const KindGlobConfined Kind = 361

// GlobConfined is a Confined whose Names and Channels are glob patterns instead of prefixes. It
// needs machine version 8.
type GlobConfined Confined

// Kind implements Op.
func (GlobConfined) Kind() Kind { return KindGlobConfined }

// ReadOnly implements Op.
func (o GlobConfined) ReadOnly() bool { return Confined(o).ReadOnly() }

// Bytes implements Sized. It does not include the script.
func (o GlobConfined) Bytes() int { return Confined(o).Bytes() }

func (o *GlobConfined) code(c *coder) { (*Confined)(o).code(c) }
