package mover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// entry is the state of one key.
type entry struct {
	key string
	// write is the command that creates the key from arguments. It is empty for an absent key.
	write     string
	arguments []string
	ttl       int64 // in ms; 0 for none
}

// store is one of the two services.
type store interface {
	side() move.Side
	connection() *move.Conn
	// replace overwrites or deletes keys. It fails if a later attempt has begun.
	replace(ctx context.Context, entries []entry) error
}

// readScript returns the type, PTTL and contents of each key. It leaves out the contents of a key
// that is longer than ARGV[1] bytes or ARGV[2] elements, so that Redis is not blocked by one.
// ARGV[3], if given, is the command that returns the TTL of a hash field.
const readScript = `
local result = {}
for i, key in ipairs(KEYS) do
  local kind = redis.call('type', key)['ok']
  local ttl = redis.call('pttl', key)
  local most = tonumber(ARGV[2])
  local contents = false
  if kind == 'string' and redis.call('strlen', key) <= tonumber(ARGV[1]) then
    contents = {redis.call('get', key)}
  elseif kind == 'hash' and redis.call('hlen', key) <= most then
    contents = redis.call('hgetall', key)
    for at = 1, ARGV[3] and #contents or 0, 2 do
      local left = redis.pcall(ARGV[3], key, 'fields', 1, contents[at])[1]
      if not left then break end
      if left >= 0 then kind = 'hash with expiring fields' end
    end
  elseif kind == 'list' and redis.call('llen', key) <= most then
    contents = redis.call('lrange', key, 0, -1)
  elseif kind == 'set' and redis.call('scard', key) <= most then
    contents = redis.call('smembers', key)
  elseif kind == 'zset' and redis.call('zcard', key) <= most then
    contents = redis.call('zrange', key, 0, -1, 'withscores')
  end
  result[i] = {kind, ttl, contents}
end
return result`

var writeCommands = map[string]string{
	"string": "SET", "hash": "HSET", "list": "RPUSH", "set": "SADD", "zset": "ZADD",
}

const (
	// keysPerScript bounds the time for which one script blocks its service.
	keysPerScript = 50
	// maxElements leaves room in one MOVE.PUT for two arguments per element.
	maxElements = command.MaxElementsPerRequest/2 - 10
	// ttlMargin covers both services' rounding to milliseconds.
	ttlMargin = 2
)

// read returns the present state of keys. TTLs are remaining times, never dates: a copy then ends
// later than its original, whatever the two clocks say.
func read(ctx context.Context, from store, keys []string) (entries []entry, err error) {
	eval := "EVAL"
	arguments := []string{strconv.Itoa(command.MaxValueBytes), strconv.Itoa(maxElements), "hpttl"}
	if from.side() == move.Coordd {
		eval, arguments = "EVAL_RO", arguments[:2] // it needs no log entry
	}
	var commands [][]string
	for some := range slices.Chunk(keys, keysPerScript) {
		commands = append(commands, slices.Concat(
			[]string{eval, readScript, strconv.Itoa(len(some))}, some, arguments))
	}
	replies, err := from.connection().Pipeline(ctx, commands...)
	if err != nil {
		return nil, fmt.Errorf("read from %s: %w", from.side().Title(), err)
	}
	for _, reply := range replies {
		for _, state := range reply.Elements {
			e, err := parseEntry(keys[len(entries)], state.Elements)
			if err != nil {
				return nil, err
			}
			entries = append(entries, e)
		}
	}
	if len(entries) != len(keys) {
		return nil, fmt.Errorf("%s returned %d of %d keys", from.side().Title(), len(entries), len(keys))
	}
	return entries, nil
}

func parseEntry(key string, state []wire.Value) (entry, error) {
	if len(state) != 3 {
		return entry{}, fmt.Errorf("unexpected reply for the key %.100q", key)
	}
	kind, ttl, contents := string(state[0].Text), state[1].Integer, state[2]
	e := entry{key: key}
	const expired = -2
	if kind == "none" || ttl == expired {
		return e, nil
	}
	if e.write = writeCommands[kind]; e.write == "" {
		return e, fmt.Errorf("the key %.100q is a %s, which coordd does not have", key, kind)
	}
	if ttl >= 0 {
		e.ttl = ttl + ttlMargin
	}
	size := 0
	for _, element := range contents.Elements {
		e.arguments = append(e.arguments, string(element.Text))
		size += len(element.Text) + len("$65536\r\n\r\n")
	}
	if contents.Type != wire.Array || size > command.MaxRequestBytes-2*command.MaxNameBytes {
		return e, fmt.Errorf("the key %.100q is too large to copy; the limits are %d bytes for a "+
			"value, and %d elements or %d bytes for a collection",
			key, command.MaxValueBytes, maxElements, command.MaxRequestBytes)
	}
	for i := 0; kind == "zset" && i < len(e.arguments); i += 2 {
		e.arguments[i], e.arguments[i+1] = e.arguments[i+1], e.arguments[i]
	}
	return e, nil
}

func parseTime(reply wire.Value) time.Time {
	if len(reply.Elements) != 2 {
		return time.Time{}
	}
	seconds, _ := reply.Elements[0].Int()
	microseconds, _ := reply.Elements[1].Int()
	return time.UnixMicro(seconds*1e6 + microseconds)
}

// coorddStore writes under the attempt of its record.
type coorddStore struct {
	conn   *move.Conn
	record move.Record
}

func (*coorddStore) side() move.Side { return move.Coordd }

func (s *coorddStore) connection() *move.Conn { return s.conn }

func (s *coorddStore) replace(ctx context.Context, entries []entry) error {
	attempt := strconv.FormatInt(s.record.Attempt, 10)
	commands := make([][]string, len(entries))
	for i, e := range entries {
		write := e.write
		if write == "" {
			write = "DEL"
		}
		commands[i] = append([]string{
			"MOVE.PUT", s.record.Name, attempt, strconv.FormatInt(e.ttl, 10), write, e.key,
		}, e.arguments...)
	}
	replies, err := s.conn.Pipeline(ctx, commands...)
	if at := slices.IndexFunc(replies, func(v wire.Value) bool { return v.Err() != nil }); at >= 0 {
		return fmt.Errorf("coordd refuses the key %.100q: %w", entries[at].key, err)
	}
	return err
}

// redisStore writes only while the guard key in Redis has its claim. A mover that was paused for
// long, or a request that was delayed, therefore cannot change what a later attempt has copied.
type redisStore struct {
	conn    *move.Conn
	guard   string
	claim   string
	renewed time.Time
}

// guardTTL lets the guard key of a dead mover expire. Proxies ignore writes while it exists.
const guardTTL = time.Minute

// replaceScript has the guard as KEYS[1], and the claim and the guard's TTL as ARGV[1] and ARGV[2].
// For each further key, ARGV has the command, the TTL, the number of arguments, and the arguments.
const replaceScript = `
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
local at = 3
for i = 2, #KEYS do
  local write, ttl, last = ARGV[at], ARGV[at + 1], at + 2 + tonumber(ARGV[at + 2])
  redis.call('del', KEYS[i])
  for first = at + 3, last, 1000 do
    redis.call(write, KEYS[i], unpack(ARGV, first, math.min(first + 999, last)))
  end
  if ttl ~= '0' then redis.call('pexpire', KEYS[i], ttl) end
  at = last + 1
end
return redis.call('pexpire', KEYS[1], ARGV[2])`

var errSuperseded = errors.New("another attempt has begun")

func (*redisStore) side() move.Side { return move.Redis }

func (s *redisStore) connection() *move.Conn { return s.conn }

func (s *redisStore) replace(ctx context.Context, entries []entry) error {
	return s.guarded(ctx, guardTTL, entries)
}

// keepGuard renews the guard key during steps that write nothing to Redis.
func (s *redisStore) keepGuard(ctx context.Context) error {
	if time.Since(s.renewed) < guardTTL/6 {
		return nil
	}
	return s.guarded(ctx, guardTTL, nil)
}

// guarded runs replaceScript at least once, and gives the guard key a new TTL. 0 deletes it.
func (s *redisStore) guarded(ctx context.Context, ttl time.Duration, entries []entry) error {
	var commands [][]string
	for len(commands) == 0 || len(entries) > 0 {
		some := entries[:min(len(entries), keysPerScript)]
		entries = entries[len(some):]
		keys := []string{"EVAL", replaceScript, strconv.Itoa(1 + len(some)), s.guard}
		arguments := []string{s.claim, strconv.FormatInt(ttl.Milliseconds(), 10)}
		for _, e := range some {
			keys = append(keys, e.key)
			arguments = append(arguments, e.write, strconv.FormatInt(e.ttl, 10),
				strconv.Itoa(len(e.arguments)))
			arguments = append(arguments, e.arguments...)
		}
		commands = append(commands, append(keys, arguments...))
	}
	s.renewed = time.Now()
	replies, err := s.conn.Pipeline(ctx, commands...)
	if err != nil {
		return fmt.Errorf("write to Redis: %w", err)
	}
	if slices.ContainsFunc(replies, func(v wire.Value) bool { return v.Integer != 1 }) {
		return fmt.Errorf("%w, or Redis has lost the key %s", errSuperseded, s.guard)
	}
	return nil
}
