package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Confined runs a script for somebody who may not do everything. A call that is not allowed is
// answered with an error, as in Redis, and the script goes on if it wants to.
type Confined struct {
	Op       Op       `told:"command"`  // a Script
	Names    []string `told:"names"`    // prefixes of the names that it may use; "" allows all
	Channels []string `told:"channels"` // likewise, of channels to publish to
	// Commands are what it may call, in lower case, unless it may call everything.
	Commands   []string `told:"commands"`
	AnyCommand bool     `told:"any_command"`
	// Full refuses calls that add names or elements before the script has changed anything: the state
	// has as many bytes as it may have. From machine version 8 on, nodes use Restricted instead.
	Full bool `told:"full"`
}

// Kind implements Op.
func (Confined) Kind() Kind { return KindConfined }

// ReadOnly implements Op.
func (o Confined) ReadOnly() bool { return o.Op != nil && o.Op.ReadOnly() }

// Bytes implements Sized: what the script takes is counted apart.
func (o Confined) Bytes() (size int) {
	for _, list := range [...][]string{o.Names, o.Channels, o.Commands} {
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
}

func confinedProfile(o Confined, p Profile) Profile { return p.wrapping(o.Op) }
