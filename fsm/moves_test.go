package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

var shopMove = command.MoveCreate{
	Move: "shop", Redis: "redis://r:6379", Prefixes: []string{"lock:"},
}

// expectLike is expect for a reply that may end in "…".
func (l *testLog) expectLike(op command.Op, want string) {
	l.t.Helper()
	if got := shown(l.do(op)[0]); !matches(got, want) {
		l.t.Errorf("%s: got %s, want %s", op.Kind().Word(), got, want)
	}
}

// beginShop begins an attempt and returns its number.
func (l *testLog) beginShop() uint64 {
	return uint64(l.number(l.must(command.MoveBegin{Move: "shop"})[0], "attempt"))
}

// holdShop takes the move's lock for a second.
func (l *testLog) holdShop(mode command.Mode) command.Token {
	grant := l.must(command.HoldAcquire{
		Names: []string{"move/shop"}, Mode: mode, TTLMilliseconds: 1000,
	})[0]
	return command.Token(l.number(grant, "token"))
}

func (l *testLog) releaseShop(hold command.Token) {
	// A shared hold needs its waiter ID. Each of these holds is the first command of its entry.
	waiter := command.WaiterID{Index: uint64(hold)}
	l.must(command.HoldRelease{Name: "move/shop", Hold: command.HoldRef{Waiter: waiter}})
}

func (l *testLog) flipShop(side command.MoveSide) {
	attempt, hold := l.beginShop(), l.holdShop(command.Exclusive)
	l.must(command.MoveFlip{Move: "shop", Attempt: attempt, Hold: hold, Side: side})
	l.releaseShop(hold)
}

// goldenMoveOps has each op of moves, and leaves one move. The attempts are outdated, because an
// attempt's number depends on its place in the log; fillMoveTable uses a current one.
func goldenMoveOps() []command.Op {
	return []command.Op{
		shopMove, command.MoveInfo{Move: "shop"}, command.MoveBegin{Move: "shop"},
		command.MovePut{Move: "shop", Attempt: 1, TTLMilliseconds: 5000, Op: setNX("lock:a", "v", 9)},
		command.MoveFlip{Move: "shop", Attempt: 1, Hold: 2, Side: command.SideCoordd},
		command.MoveDelete{Move: "shop", Attempt: 1}, setNX("lock:a", "v", 9000),
		command.MoveStage{Move: "shop", Attempt: 1, Prefixes: []string{"cron:"}},
		command.MoveTake{Move: "shop", Attempt: 1, Hold: 2},
	}
}

// fillMoveTable copies a key and switches the move of goldenMoveOps.
func (s *scenario) fillMoveTable() {
	s.seal(command.MoveBegin{Move: "shop"})
	attempt := s.index
	s.seal(
		command.MovePut{
			Move: "shop", Attempt: attempt, TTLMilliseconds: 5000, Op: sortedSetOf("lock:a", 2),
		},
		command.HoldAcquire{Names: []string{"move/shop"}, TTLMilliseconds: 1000})
	s.seal(command.MoveFlip{
		Move: "shop", Attempt: attempt, Hold: command.Token(s.index), Side: command.SideCoordd,
	})
	s.addMovePrefixes()
}

func TestMovedNamesAreRefusedWhileRedisServes(t *testing.T) {
	l := raised(t)
	l.must(shopMove)
	const refused = "-LOCKED 'lock:a' belongs to move 'shop', which is served by Redis…"
	for _, line := range []string{
		"SET lock:a v NX", "GET lock:a", "MGET other lock:a", "DEL lock:a", "HSET lock:a f v",
		"GET coordd:fence:lock:a", "FENCE lock:a", "LMOVE other lock:a LEFT LEFT",
	} {
		op := l.redisOp(line)
		l.expectLike(op, refused)
		if op.ReadOnly() {
			replies, _ := l.m.Read(0, []command.Op{op})
			if got := shown(replies[0]); !matches(got, refused) {
				t.Errorf("%s outside the log: %s", line, got)
			}
		}
	}
	const computes = "redis.call('set', 'other', 'v') redis.pcall('set', 'lock' .. ':a', 'v')"
	l.expectLike(luaScript(t, computes, nil), refused)
	l.expectLike(l.redisOp("EXISTS other"), "0")
	l.expectLike(command.Set{Name: command.Name{Database: 1, Key: "lock:a"}, Value: []byte("v")}, "OK")
}

func TestNativeLocksWaitForTheEndOfAMove(t *testing.T) {
	l := raised(t)
	l.must(shopMove)
	l.flipShop(command.SideCoordd)
	acquire := command.HoldAcquire{Names: []string{"other", "lock:a"}, TTLMilliseconds: 1000}
	l.expectLike(acquire, "-LOCKED 'lock:a' belongs to move 'shop', which must be finished…")
	l.must(command.MoveDelete{Move: "shop", Attempt: l.beginShop()}, acquire)
}

func TestMoveCreateRefusesConflicts(t *testing.T) {
	l := raised(t)
	l.must(shopMove, shopMove, setNX("cron:1", "v", 9000))
	for prefix, want := range map[string]string{
		"cron:":  "-CONFLICT coordd already has the name 'cron:1'…",
		"lock:a": "-CONFLICT the prefix 'lock:a' overlaps 'lock:' of move 'shop'",
		"mo":     "-ERR the prefix 'mo' overlaps 'move/', which is reserved",
		"":       "-ERR a prefix has…",
	} {
		l.expectLike(command.MoveCreate{Move: "more", Redis: "r", Prefixes: []string{prefix}}, want)
	}
	l.expectLike(command.MoveCreate{Move: "shop", Redis: "r", Prefixes: []string{"x"}},
		"-CONFLICT move 'shop' exists with other settings")
	l.expectLike(command.MoveCreate{Move: "a b", Redis: "r", Prefixes: []string{"x"}},
		"-ERR the name…")
}

func TestLimitOfMovePrefixesDependsOnTheVersion(t *testing.T) {
	for version, limit := range map[uint32]int{versions.Jobs: 512, versions.Failures: 1024} {
		var prefixes []string
		for i := range limit + 1 {
			prefixes = append(prefixes, fmt.Sprintf("team%d:", i))
		}
		create := command.MoveCreate{Move: "shop", Redis: "r", Prefixes: prefixes}
		l := atVersion(t, version)
		l.expectLike(create, fmt.Sprintf("-ERR a move has 1 to %d prefixes", limit))
		create.Prefixes = prefixes[:limit]
		l.must(create)

		l = atVersion(t, version)
		create.Prefixes = prefixes[:1]
		l.must(create)
		stage := command.MoveStage{Move: "shop", Attempt: l.beginShop(), Prefixes: prefixes[1:]}
		l.expectLike(stage,
			fmt.Sprintf("-LIMIT %d prefixes are too many; the limit is %d", limit+1, limit))
		stage.Prefixes = prefixes[1:limit]
		l.must(stage)
	}
}

// A proxy confines each script to the keys and to the channels of its move.
func TestScriptCanBeConfinedToTheLargestMove(t *testing.T) {
	for version, limit := range map[uint32]int{versions.Jobs: 1024, versions.Failures: 3072} {
		l := atVersion(t, version)
		prefixes := slices.Repeat([]string{"lock:"}, l.m.state.maxMovePrefixes())
		confined := command.Confined{
			Op:    luaScript(t, "return redis.call('set', 'lock:a', 'v')", nil),
			Names: prefixes, Channels: prefixes, AnyCommand: true,
		}
		l.expectLike(confined, "OK")
		confined.Commands = slices.Repeat([]string{"set"}, limit-2*len(prefixes))
		l.expectLike(confined, "OK")
		confined.Commands = append(confined.Commands, "set")
		l.expectLike(confined,
			fmt.Sprintf("-LIMIT %d rights of one user are too many; the limit is %d", limit+1, limit))
	}
}

func TestMovePutNeedsTheCurrentAttempt(t *testing.T) {
	l := raised(t)
	l.must(shopMove)
	begun := l.must(command.MoveBegin{Move: "shop"}, command.MoveBegin{Move: "shop"})
	old, attempt := uint64(l.number(begun[0], "attempt")), uint64(l.number(begun[1], "attempt"))
	put := func(attempt uint64, line string) command.Op {
		return command.MovePut{
			Move: "shop", Attempt: attempt, TTLMilliseconds: 5000, Op: l.redisOp(line),
		}
	}
	l.expectLike(put(attempt, "SET lock:a v"), "OK")
	l.expectLike(put(attempt, "HSET lock:a f 1 g 2"), "OK")
	l.expectLike(put(attempt, "HSET lock:a f 3"), "OK")
	l.expectLike(put(old, "DEL lock:a"), "-CONFLICT attempt…")
	l.expectLike(put(attempt, "SET other v"), "-ERR MOVE.PUT takes one key…")
	l.expectLike(command.MovePut{Move: "shop", Attempt: attempt, Op: command.Set{
		Name: name("lock:a"), Value: make([]byte, command.MaxValueBytes+1),
	}}, "-LIMIT…")
	hold := l.holdShop(command.Exclusive)
	l.must(command.MoveFlip{Move: "shop", Attempt: attempt, Hold: hold, Side: command.SideCoordd})
	l.expectLike(put(attempt, "DEL lock:a"), "-CONFLICT keys of move 'shop' can be replaced only…")
	l.expectLike(l.redisOp("HLEN lock:a"), "1")
	l.expectLike(l.redisOp("HGET lock:a f"), `"3"`)
	if left := l.must(l.redisOp("PTTL lock:a"))[0].Integer; left <= 0 || left > 5000 {
		t.Errorf("the copy has %d ms left", left)
	}
	l.expectLike(l.redisOp("DEL lock:a"), "-LOCKED 'lock:a' belongs to move 'shop', which is being…")
	l.releaseShop(hold)
	l.expectLike(l.redisOp("DEL lock:a"), "1")
}

func TestMoveFlipNeedsTheExclusiveHold(t *testing.T) {
	l := raised(t)
	l.must(shopMove)
	flip := command.MoveFlip{Move: "shop", Attempt: l.beginShop(), Side: command.SideCoordd}
	l.expectLike(flip, "-NOTHELD…")
	flip.Hold = l.holdShop(command.Shared)
	l.expectLike(flip, "-NOTHELD…")
	l.expectLike(command.MoveDelete{Move: "shop", Attempt: flip.Attempt},
		"-CONFLICT 'move/shop' is in use…")
	l.releaseShop(flip.Hold)
	flip.Hold = l.holdShop(command.Exclusive)
	l.now += 1000
	l.expectLike(flip, "-NOTHELD…")
	flip.Hold = l.holdShop(command.Exclusive)
	l.beginShop()
	l.expectLike(flip, "-CONFLICT attempt…")
}

func TestPermitCannotBeEndedAtOnce(t *testing.T) {
	l := raised(t)
	by := l.credentials(5000)
	l.must(shopMove, command.HoldAcquire{Names: []string{"move/shop"}, Mode: command.Shared, By: by})
	const refused = "-CONFLICT a hold of 'move/shop' cannot be ended with NOW…"
	l.expectLike(command.ForceUnlock{Name: "move/shop", Reason: "r", Now: true}, refused)
	l.expectLike(command.ForceUnlockIf{
		Unlock: command.ForceUnlock{Name: "move/shop", Reason: "r", Now: true},
	}, refused)
	l.expectLike(command.SessionKill{Session: by.Session, Reason: "r", Now: true}, refused)
	l.must(command.SessionKill{Session: l.credentials(5000).Session, Reason: "r", Now: true},
		command.ForceUnlock{Name: "move/shop", Reason: "r"})
}

func TestRestoredMoveHasNoSide(t *testing.T) {
	l := raised(t)
	l.must(shopMove)
	l.flipShop(command.SideCoordd)
	l.must(setNX("lock:a", "v", 9000))
	next := l.successor(1000, 0)
	next.expectLike(next.redisOp("GET lock:a"),
		"-LOCKED 'lock:a' belongs to move 'shop', which has no…")
	next.flipShop(command.SideCoordd)
	next.expectLike(next.redisOp("GET lock:a"), `"v"`)
}

// addMovePrefixes takes one added prefix, and leaves one pending.
func (s *scenario) addMovePrefixes() {
	s.seal(command.MoveCreate{Move: "jobs", Redis: "redis://j:6379", Prefixes: []string{"j:a:"}},
		command.MoveBegin{Move: "jobs"})
	attempt := s.index
	s.seal(command.MoveStage{Move: "jobs", Attempt: attempt, Prefixes: []string{"j:"}},
		command.HoldAcquire{Names: []string{"move/jobs"}, TTLMilliseconds: 1000})
	s.seal(command.MoveTake{Move: "jobs", Attempt: attempt + 1, Hold: command.Token(s.index)},
		command.MoveStage{Move: "jobs", Attempt: attempt + 1, Prefixes: []string{"nightly:"}})
}

func TestSecondMoveOfOneRedisIsRefused(t *testing.T) {
	l := raised(t)
	l.must(shopMove)
	second := command.MoveCreate{Move: "jobs", Prefixes: []string{"cron:"}}
	for _, second.Redis = range []string{"redis://r:6379", "rediss://r:6379/2"} {
		l.expectLike(second, "-CONFLICT this Redis already has the move 'shop'…")
	}
	second.Redis = "redis://r:6380"
	l.must(second)
}

func TestPendingPrefixesStayInRedisUntilTaken(t *testing.T) {
	l := raised(t)
	l.must(shopMove, setNX("used:a", "v", 9000))
	l.flipShop(command.SideCoordd)
	l.must(setNX("lock:a", "v", 9000))
	stage := command.MoveStage{Move: "shop", Attempt: l.beginShop()}
	for prefix, want := range map[string]string{
		"used:": "-CONFLICT coordd already has…", "lock:a": "-CONFLICT move 'shop' already covers…",
		"move/": "-ERR the prefix…", "": "-ERR a prefix has…",
	} {
		stage.Prefixes = []string{prefix}
		l.expectLike(stage, want)
	}
	stage.Prefixes = []string{"lo"}
	l.must(stage)
	l.expectLike(l.redisOp("EXISTS lock:a"), "1")
	l.expectLike(l.redisOp("EXISTS long"), "-LOCKED…")

	take := command.MoveTake{Move: "shop", Attempt: stage.Attempt, Hold: l.holdShop(command.Shared)}
	l.expectLike(take, "-CONFLICT attempt…")
	take.Attempt = l.beginShop()
	l.expectLike(take, "-NOTHELD…")
	l.releaseShop(take.Hold)
	put := func(key string) command.Op {
		return command.MovePut{Move: "shop", Attempt: take.Attempt, Op: setNX(key, "copy", 9000)}
	}
	l.expectLike(put("lock:a"), "-CONFLICT…")
	l.must(put("long"))
	take.Hold = l.holdShop(command.Exclusive)
	l.must(take)
	l.releaseShop(take.Hold)
	l.expectLike(l.redisOp("EXISTS lock:a long"), "2")
	l.expectLike(put("long"), "-CONFLICT…")
}
