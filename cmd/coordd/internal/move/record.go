package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/client"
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

// Record is a move as the cluster stores it. Only Side, Since and Attempt ever change.
type Record struct {
	Name     string   `json:"move"`
	Redis    string   `json:"redis"` // a URL without credentials
	Database int      `json:"database"`
	Prefixes []string `json:"prefixes"`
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
	record := Record{
		Name: string(field("move").Text), Redis: string(field("redis").Text),
		Database: int(field("database").Integer), Created: field("created").Integer,
		Side: Side(field("side").Text), Since: field("since").Integer,
		Attempt: field("attempt").Integer,
	}
	for _, prefix := range field("prefixes").Elements {
		record.Prefixes = append(record.Prefixes, string(prefix.Text))
	}
	return record
}

// Covers reports whether a key or channel has one of the move's prefixes.
func (r Record) Covers(name string) bool {
	return slices.ContainsFunc(r.Prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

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
	"redisson_lock__channel:", "redisson_lock_queue:", "redisson_lock_timeout:",
	"redisson_lock_token:", "redisson_unlock_latch:", "redisson_rwlock:", "redisson_sc:",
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
