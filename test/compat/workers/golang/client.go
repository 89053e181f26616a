package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// errContended is what Acquire answers when the library says that somebody
// else holds the lock; errNotOwned is what Extend and Release answer when it
// says that the lock is no longer this holder's.
var (
	errContended = errors.New("somebody else holds the lock")
	errNotOwned  = errors.New("the lock is not this holder's")
)

// trait is a way in which a library differs from most.
type trait string

const (
	// brief: Acquire makes one attempt, or a few within half a second.
	brief trait = "brief"
	// silent: a release that comes too late does nothing and says nothing.
	silent trait = "silent"
	// unguarded: a release frees the lock for any caller, so only its holder may call it.
	unguarded trait = "unguarded"
	// hidden: the key under the lock's name does not tell whether it is held, until when, and
	// with which token.
	hidden trait = "hidden"
	// unending: the library has locks without an end.
	unending trait = "unending"
	// fixed: the library cannot extend a lock.
	fixed trait = "fixed"
	// releasing: the library releases the lock when an attempt to extend it fails, even if only the
	// connection was lost, and tells its caller after some retries.
	releasing trait = "releasing"
	// voting: several addresses or keys vote, so that a native lock of one does not count.
	voting trait = "voting"
	// fluent: the program can send any command through its library.
	fluent trait = "fluent"
	// alone: the program can do one thing at a time.
	alone trait = "alone"
)

// lockClient is one library with its own connections.
type lockClient interface {
	// Acquire takes the lock as the library does by default; a zero ttl means
	// the library's default, or the campaign's where it has none.
	Acquire(ctx context.Context, name string, ttl time.Duration) (heldLock, error)
	// TryAcquire makes one attempt.
	TryAcquire(ctx context.Context, name string, ttl time.Duration) (heldLock, error)
	// DefaultTTL is the library's own, zero when a caller must name one.
	DefaultTTL() time.Duration
	// Do sends any command, where possible through the same library.
	Do(ctx context.Context, args ...any) (any, error)
	Close() error
}

// particular is a library that differs from most.
type particular interface{ Traits() []trait }

func has(client lockClient, wanted trait) bool {
	with, is := client.(particular)
	return is && slices.Contains(with.Traits(), wanted)
}

// heldLock is a lock that was granted.
type heldLock interface {
	// Holder is the value that the library stored under the lock's name, empty if that is not
	// known or no string.
	Holder() string
	Extend(ctx context.Context) error
	Release(ctx context.Context) error
}

// elsewhere is a lock that is not stored under its own name.
type elsewhere interface{ Key() string }

// keyOf is the name under which the server has the lock.
func keyOf(name string, lock heldLock) string {
	if stored, is := lock.(elsewhere); is {
		return stored.Key()
	}
	return name
}

// tokenHolder is a lock that brought its fencing token along; of others it is asked for.
type tokenHolder interface{ Token() int64 }

// counted is a lock to which its library gave a token of its own, which is not the server's.
type counted interface{ OwnToken() int64 }

// believer is a lock whose client knows by itself when it must not count on it any more.
type believer interface{ OverUS() int64 }

// clients lists every client in Go, and how each connects.
var clients = map[string]func(address string) (lockClient, error){
	"redsync-goredis":  foreign(newRedsyncGoRedis),
	"redsync-redigo":   foreign(newRedsyncRedigo),
	"redsync-rueidis":  newRedsyncRueidis,
	"voting-redsync":   foreign(newRedsyncVoting),
	"redislock":        foreign(newRedislock),
	"rueidislock":      newRueidislock,
	"valkeylock":       newValkeylock,
	"valkeyrie":        newValkeyrie,
	"goredis":          foreign(newGoRedis),
	"cluster-goredis":  foreign(newGoRedisCluster),
	"sentinel-goredis": foreign(newGoRedisSentinel),
	"coordd-lock":      newNativeLock,
	"coordd-lease":     newNativeLease,
}

// foreign is for libraries that connect when they are first used.
func foreign(build func(address string) lockClient) func(string) (lockClient, error) {
	return func(address string) (lockClient, error) { return build(address), nil }
}

func newClient(name, address string) (lockClient, error) {
	build, known := clients[name]
	if !known {
		return nil, fmt.Errorf("there is no client %q here; there are %s", name,
			strings.Join(slices.Sorted(maps.Keys(clients)), ", "))
	}
	return build(address)
}

// integer reads a number from whatever type a library gave it.
func integer(value any, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	switch value := value.(type) {
	case int64:
		return value, nil
	case string:
		return parseInteger(value)
	case []byte:
		return parseInteger(string(value))
	default:
		return 0, fmt.Errorf("expected a number, got %T %v", value, value)
	}
}

func parseInteger(text string) (int64, error) {
	var number int64
	_, err := fmt.Sscanf(text, "%d", &number)
	return number, err
}

// text reads a string from whatever type a library gave it; nil is "".
func text(value any, err error) (string, error) {
	switch value := value.(type) {
	case string:
		return value, err
	case []byte:
		return string(value), err
	case nil:
		return "", err
	default:
		return fmt.Sprint(value), err
	}
}
