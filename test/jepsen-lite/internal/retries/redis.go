package retries

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/transport/resp/wire"
)

// relockDelay is the least time between an unanswered unlock and the next lock. coordd protects a
// write that follows the unlock's arrival by 0.1 s, but a cut-off leader takes a second to notice
// that it is holding the unlock up. The rest allows for a busy machine.
const relockDelay = 2 * time.Second

const (
	// sameOwnerKind is also the prefix of its lock names, for the nodes' flag --same-owner.
	sameOwnerKind = "redis-same-owner"
	redisOwner    = "5f0c9e7a41d3b8620e9d47c1a6b3f258" // --same-owner ignores short values
	redisTimeout  = 10 * time.Second

	unlockString = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('DEL', KEYS[1])`
	shortenString = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('PEXPIRE', KEYS[1], 1)`
	lockOrExtend = `local owner = redis.call('GET', KEYS[1])
if owner == ARGV[1] then redis.call('PEXPIRE', KEYS[1], ARGV[2]) return 'OK' end
return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])`
	lockHash = `redis.call('HINCRBY', KEYS[1], ARGV[1], 1)
redis.call('PEXPIRE', KEYS[1], ARGV[2])
return 'OK'`
	unlockHash = `if redis.call('HEXISTS', KEYS[1], ARGV[1]) == 0 then return 0 end
if redis.call('HINCRBY', KEYS[1], ARGV[1], -1) == 0 then redis.call('DEL', KEYS[1]) end
return 1`
)

// redisKind is a way in which a library comes to reuse a value after an unanswered unlock.
type redisKind struct {
	name string
	// usesHash counts holds in a hash, as Redisson does.
	usesHash bool
	// locksLate also sends the first lock during the fault. redsync unlocks after such a failed try.
	locksLate bool
	// skipsUnlock locks again without repeating the unlock.
	skipsUnlock bool
	// extends locks with a script that extends the client's own hold, as Spring does.
	extends bool
	// shortens unlocks by lowering the TTL, as ShedLock does.
	shortens bool
}

var redisKinds = []redisKind{
	{name: "redis-string"},
	{name: "redis-hash", usesHash: true},
	{name: "redis-failed-try", locksLate: true},
	{name: sameOwnerKind, skipsUnlock: true},
	{name: "redis-extends", skipsUnlock: true, extends: true},
	{name: "redis-shortens", shortens: true},
}

func (r *round) addRedisClients() {
	for _, kind := range redisKinds {
		r.addClients(kind.name, func(t *trial) lockClient { return newRedisClient(t, kind) })
	}
}

// redisClient leaves an unlock at the faulty node, and locks with the same value at another.
type redisClient struct {
	*trial
	kind         redisKind
	lock, unlock []string

	lockConn, unlockConn *respclient.Conn // both to the faulty node, as in a pool
	token                int64
}

func newRedisClient(t *trial, kind redisKind) *redisClient {
	millis := strconv.FormatInt(ttl.Milliseconds(), 10)
	c := &redisClient{
		trial: t, kind: kind,
		lock:   []string{"SET", t.Lock, redisOwner, "NX", "PX", millis},
		unlock: []string{"EVAL", unlockString, "1", t.Lock, redisOwner},
	}
	if kind.usesHash {
		c.lock = []string{"EVAL", lockHash, "1", t.Lock, redisOwner, millis}
		c.unlock = []string{"EVAL", unlockHash, "1", t.Lock, redisOwner}
	}
	if kind.extends {
		c.lock = []string{"EVAL", lockOrExtend, "1", t.Lock, redisOwner, millis}
	}
	if kind.shortens {
		c.unlock[1] = shortenString
	}
	return c
}

func (c *redisClient) prepareRequest(ctx context.Context) (err error) {
	if c.lockConn, err = c.dialFaultyNode(); err != nil {
		return err
	}
	if c.unlockConn, err = c.dialFaultyNode(); err != nil || c.kind.locksLate {
		return err
	}
	return c.lockAtHealthyNode(ctx)
}

// dialFaultyNode returns a connection that the node has accepted, with the client's short timeout.
func (c *redisClient) dialFaultyNode() (*respclient.Conn, error) {
	conn, err := respclient.Dial(c.round.faulty.RedisAddr, redisTimeout)
	if err != nil {
		return nil, err
	}
	c.addCleanup(func() { _ = conn.Close() })
	_, err = conn.Do("PING")
	return respclient.New(conn.Conn, c.timeout), err
}

func (c *redisClient) takeLock(ctx context.Context) error {
	if c.kind.locksLate {
		_, _ = c.lockConn.Do(c.lock...) // the unlock follows whatever the outcome is
	}
	began := time.Now()
	_, unlockErr := c.unlockConn.Do(c.unlock...)
	if !c.keepsConnection {
		_, _ = c.lockConn.Close(), c.unlockConn.Close()
	}
	// The delay counts from the write, which a busy machine may have postponed.
	sinceWrite := min(time.Since(began), c.timeout)
	if err := cluster.Pause(ctx, relockDelay-sinceWrite); err != nil {
		return err
	}
	if err := c.lockAtHealthyNode(ctx); err != nil {
		return err
	}
	c.Retried = unlockErr != nil
	return nil
}

func (c *redisClient) lockAtHealthyNode(ctx context.Context) error {
	return repeatUntilSuccess(ctx, relockDelay, func() error {
		if !c.kind.skipsUnlock {
			if _, err := c.sendCommand(c.unlock...); err != nil {
				return err
			}
		}
		if c.kind.shortens {
			// The shortened hold must have expired, or the lock is refused.
			if err := cluster.Pause(ctx, 10*time.Millisecond); err != nil {
				return err
			}
		}
		reply, err := c.sendCommand(c.lock...)
		if err != nil {
			return err
		}
		if string(reply.Text) != "OK" {
			return errors.New("the lock was refused")
		}
		c.token, err = c.readToken(ctx)
		return err
	})
}

// readToken returns the token of the client's hold, or 0 if it has none.
func (c *redisClient) readToken(ctx context.Context) (token int64, err error) {
	err = repeatUntilSuccess(ctx, retryInterval, func() error {
		reply, err := c.sendCommand("FENCE", c.Lock, redisOwner)
		token, _ = reply.Int()
		return err
	})
	return token, err
}

// sendCommand sends a command to a healthy node. An error reply is an error.
func (c *redisClient) sendCommand(words ...string) (wire.Value, error) {
	reply, err := respclient.Once(c.pickHealthyNode().RedisAddr, redisTimeout, words...)
	if err := cmp.Or(err, reply.Err()); err != nil {
		return reply, fmt.Errorf("%s: %w", words[0], err)
	}
	return reply, nil
}

func (c *redisClient) checkHold(ctx context.Context) (bool, error) {
	token, err := c.readToken(ctx)
	return token != 0 && token == c.token, err
}
