package move

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// Side is the service that serves the names of a move.
type Side string

// The sides. A move has the side Unknown after a restore.
const (
	Redis   Side = "redis"
	Coordd  Side = "coordd"
	Unknown Side = "unknown"
)

// Title returns the service's name for use in sentences.
func (s Side) Title() string {
	if s == Redis {
		return "Redis"
	}
	return string(s)
}

// Record is a move as the cluster stores it. Name, Redis, Database and Created never change.
type Record struct {
	Name     string   `json:"move"`
	Redis    string   `json:"redis"` // a URL without credentials
	Database int      `json:"database"`
	Prefixes []string `json:"prefixes"`
	// Pending has the prefixes that were added since the last take. Redis serves the names that only
	// they cover, whatever the side.
	Pending []string `json:"pending,omitempty"`
	// Revision rises when prefixes are added or removed. It is 0 before the first time.
	Revision int64 `json:"revision,string,omitempty"`
	// Created distinguishes the move from an earlier one of the same name.
	Created int64 `json:"created,string"`

	Side    Side  `json:"side"`
	Since   int64 `json:"since,string"` // the token of the last change of side
	Attempt int64 `json:"-"`
}

// ErrNoMove is returned for a move that the cluster does not have.
var ErrNoMove = errors.New("there is no such move")

// Read returns the current record. The read is linearizable.
func Read(ctx context.Context, cluster *client.Client, name string) (Record, error) {
	reply, err := cluster.Do(ctx, "MOVE.INFO", name)
	if err != nil {
		return Record{}, err
	}
	if reply.Type != wire.Map {
		return Record{}, fmt.Errorf("%w as %q; coordd move status lists the moves", ErrNoMove, name)
	}
	return ParseRecord(reply), nil
}

// ParseRecord converts a reply of MOVE.INFO, MOVE.CREATE, MOVE.BEGIN or MOVE.FLIP.
func ParseRecord(reply wire.Value) Record {
	field := func(key string) wire.Value {
		value, _ := reply.Lookup(key)
		return value
	}
	return Record{
		Name: string(field("move").Text), Redis: string(field("redis").Text),
		Database: int(field("database").Integer), Created: field("created").Integer,
		Side: Side(field("side").Text), Since: field("since").Integer,
		Attempt: field("attempt").Integer, Revision: field("revision").Integer,
		Prefixes: Texts(field("prefixes")), Pending: Texts(field("pending")),
	}
}

// ParseRecords converts a reply of MOVE.INFO without a name.
func ParseRecords(reply wire.Value) []Record {
	records := []Record{}
	for _, each := range reply.Elements {
		records = append(records, ParseRecord(each))
	}
	return records
}

// Texts returns the strings of an array.
func Texts(array wire.Value) (texts []string) {
	for _, element := range array.Elements {
		texts = append(texts, string(element.Text))
	}
	return texts
}

// DecodeRecord reads the JSON form of a record. It fails unless that describes the named move.
func DecodeRecord(encoded []byte, name string) (record Record, err error) {
	if err := json.Unmarshal(encoded, &record); err != nil {
		return record, err
	}
	if record.Name != name || len(record.Prefixes) == 0 || slices.Contains(record.AllPrefixes(), "") {
		return record, errors.New("it does not describe this move")
	}
	return record, nil
}

// AllPrefixes returns the prefixes and the pending ones, without overlaps.
func (r Record) AllPrefixes() []string { return Minimal(slices.Concat(r.Prefixes, r.Pending)) }

// Covers reports whether a key or channel has one of the move's prefixes, or a pending one.
func (r Record) Covers(name string) bool {
	return fsm.StartsWithAny(name, r.Prefixes) || fsm.StartsWithAny(name, r.Pending)
}

// ServedBy reports whether a name belongs to the move, and the side serves it.
func (r Record) ServedBy(side Side, name string) bool {
	inCoordd := r.Side == Coordd && fsm.StartsWithAny(name, r.Prefixes)
	return r.Covers(name) && inCoordd == (side == Coordd)
}

// State describes who serves the move, as in "served by Redis".
func (r Record) State() string {
	switch {
	case r.Side == Unknown:
		return "no side since a restore"
	case r.Side == Coordd && len(r.Pending) > 0:
		return "served by coordd, its added prefixes by Redis"
	}
	return "served by " + r.Side.Title()
}

// CopyKey returns the Redis key in which proxies keep a copy of the record.
func (r Record) CopyKey() string { return command.MoveKeyPrefix + r.Name + ":record" }

// ControlRole stands between the label and the proxy's ID in the name of its own Redis connection.
const ControlRole = "coordd-proxy:"

// Lock returns the name of the lock that proxies hold shared and a switch holds exclusively.
func (r Record) Lock() string { return command.MoveLockPrefix + r.Name }

// GuardKey returns the Redis key that names the one attempt that may write moved keys there.
func (r Record) GuardKey() string { return command.MoveKeyPrefix + r.Name + ":attempt" }

// MarkerPrefix begins the keys by which a switch learns that it has heard of all changes.
func (r Record) MarkerPrefix() string { return command.MoveKeyPrefix + r.Name + ":marker:" }

// ReportsKey returns the hash in database 0 of coordd that has a Report for each proxy.
func (r Record) ReportsKey() string { return command.MoveKeyPrefix + r.Name + ":reports" }

// Label begins the names of the move's own Redis connections, and of its proxies' sessions. It
// includes Created, because a proxy of an earlier move passes the new prefixes without a permit.
func (r Record) Label() string { return fmt.Sprintf("coordd-move:%s:%d:", r.Name, r.Created) }

// RedissonPrefixes returns the prefixes of all keys and channels that Redisson derives from locks
// whose names begin with prefix. Redisson puts a name in braces unless it has some.
func RedissonPrefixes(prefix string) []string {
	all := []string{prefix, "{" + prefix, "redisson_countdownlatch__channel__{" + prefix}
	for _, family := range redissonFamilies {
		all = append(all, family+prefix, family+"{"+prefix)
	}
	return all
}

var redissonFamilies = []string{
	"redisson_lock__channel:", "redisson_lock_alive:", "redisson_lock_queue:",
	"redisson_lock_timeout:", "redisson_lock_token:", "redisson_unlock_latch:", "redisson_rwlock:",
	"redisson_sc:",
}

// RedissonName returns a name from the lock's name on, if Redisson derived it from one.
func RedissonName(name string) (lock string, derived bool) {
	for _, family := range append(redissonFamilies, "redisson_countdownlatch__channel__") {
		if rest, found := strings.CutPrefix(name, family); found {
			return strings.TrimPrefix(rest, "{"), true
		}
	}
	if strings.HasPrefix(name, "{") && strings.Contains(name, ":rwlock_timeout") {
		return name[1:], true
	}
	return name, false
}

// Minimal sorts prefixes and drops each that a shorter one covers.
func Minimal(prefixes []string) (kept []string) {
	for _, prefix := range slices.Sorted(slices.Values(prefixes)) {
		if len(kept) == 0 || !strings.HasPrefix(prefix, kept[len(kept)-1]) {
			kept = append(kept, prefix)
		}
	}
	return kept
}
