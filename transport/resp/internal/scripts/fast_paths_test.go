package scripts

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

const compareAndDelete = `if redis.call("get",KEYS[1]) == ARGV[1] then
	return redis.call("del",KEYS[1]) else return 0 end`

// releaseScripts are spellings of compare-and-delete from libraries and articles.
var releaseScripts = []string{
	compareAndDelete,
	"if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0",
	"\nif ARGV[1] == redis.call(\"get\",KEYS[1])\nthen\n  return redis.call(\"unlink\",KEYS[1])\n" +
		"else\n  return 0\nend\n",
}

func compile(t *testing.T, source string) *Script {
	t.Helper()
	compiled, refusal, ok := NewCache(0).Compile([]byte(source))
	if !ok {
		t.Fatalf("%s: %s", source, refusal.Text)
	}
	return compiled
}

func TestCompareAndDeleteIsRecognized(t *testing.T) {
	for _, source := range releaseScripts {
		if !compile(t, source).compareAndDelete {
			t.Errorf("not recognized: %s", source)
		}
	}
	edit := func(pairs ...string) string {
		return strings.NewReplacer(pairs...).Replace(compareAndDelete)
	}
	for _, source := range []string{
		edit("return 0", "return 1"),
		edit("else return 0", ""),
		edit(`"del",KEYS[1]`, `"del",KEYS[2]`),
		edit("ARGV[1]", "ARGV[2]"),
		edit("==", "~="),
		edit("KEYS[1]) == ARGV[1]", "ARGV[1]) == KEYS[1]"),
		edit(`"get"`, `"strlen"`),
		edit("return redis", "redis", "else", "return 1 else"),
		compareAndDelete + " return 1",
		edit("if redis.call", "if redis.pcall"),
		edit(`"del",KEYS[1]`, `"del",KEYS[1],KEYS[2]`),
		edit(`"del",KEYS[1]`, `"pexpire",KEYS[1],ARGV[2]`),
		"redis.call('set', 'a', 'b') return 0",
		"return 0",
	} {
		if compile(t, source).compareAndDelete {
			t.Errorf("mistaken for compare-and-delete: %s", source)
		}
	}
}

// DeleteIf could not reproduce a script error, which includes a source position.
func TestScriptThatCouldFailIsNotConverted(t *testing.T) {
	compiled := compile(t, compareAndDelete)
	long := []byte(strings.Repeat("k", command.MaxNameBytes+1))
	for _, c := range []struct {
		keys, arguments [][]byte
		converted       bool
	}{
		{[][]byte{[]byte("k")}, [][]byte{[]byte("v")}, true},
		{[][]byte{[]byte("k"), long}, [][]byte{[]byte("v"), []byte("unused")}, true},
		{nil, [][]byte{[]byte("v")}, false},
		{[][]byte{[]byte("k")}, nil, false},
		{[][]byte{long}, [][]byte{[]byte("v")}, false},
		{[][]byte{[]byte("coordd:fence:k")}, [][]byte{[]byte("1")}, false},
		{[][]byte{[]byte("k")}, [][]byte{make([]byte, command.MaxValueBytes+1)}, false},
	} {
		if _, converted := compiled.AsDeleteIf(0, c.keys, c.arguments); converted != c.converted {
			t.Errorf("%.20q %.20q: converted = %v", c.keys, c.arguments, converted)
		}
	}
	readOnly := compile(t, "#!lua flags=no-writes\n"+compareAndDelete)
	if _, ok := readOnly.AsDeleteIf(0, [][]byte{[]byte("k")}, [][]byte{[]byte("v")}); ok {
		t.Error("a no-writes script is converted to DeleteIf")
	}
}

func TestDeleteIfIsEquivalentToScript(t *testing.T) {
	px := func(milliseconds int64) command.Expiry {
		return command.Expiry{Mode: command.ExpiryRelative, Milliseconds: milliseconds}
	}
	job := command.Name{Key: "job"}
	lasting := command.Set{Name: job, Value: []byte("me")}
	states := map[string][]command.Op{
		"no key":      nil,
		"same value":  {command.Set{Name: job, Value: []byte("me"), Expiry: px(10_000)}},
		"no expiry":   {lasting},
		"other value": {command.Set{Name: job, Value: []byte("you"), Expiry: px(10_000)}},
		"expired":     {command.Set{Name: job, Value: []byte("me"), Expiry: px(5)}},
		"native lock": {command.LockAcquire{Name: "job", TTLMilliseconds: 10_000}},
		"released native lock": {
			command.LockAcquire{Name: "job", TTLMilliseconds: 1000},
			command.LockRelease{Name: "job", Token: 2},
		},
		"value with a waiter": {
			lasting, command.LockAcquire{Name: "job", TTLMilliseconds: 10_000, WaitMilliseconds: 9000},
		},
	}
	for what, before := range states {
		for _, operand := range []string{"me", "you", "", "coordd:held:2-0"} {
			for _, source := range releaseScripts {
				compiled := compile(t, source)
				keys, arguments := [][]byte{[]byte("job")}, [][]byte{[]byte(operand)}
				op, _ := compiled.AsDeleteIf(0, keys, arguments)
				script := command.Script{Program: compiled.Program, Keys: keys, Arguments: arguments}
				want := outcomeOf(before, script)
				if got := outcomeOf(before, op); got != want {
					t.Errorf("%s, %q:\nDeleteIf: %s\nscript:   %s", what, operand, got, want)
				}
			}
		}
	}
}

// outcomeOf applies op after other ops, and returns its reply, its events and the state hash.
func outcomeOf(before []command.Op, op command.Op) string {
	m := fsm.New()
	var last fsm.Applied
	open := command.SessionOpen{TTLMilliseconds: 60_000, Node: true}
	for i, op := range append([]command.Op{open}, append(before, op)...) {
		c := command.Command{Op: op}
		if i > 0 {
			c.Request = command.Request{Session: command.SessionID{Index: 1}, Number: uint64(i)}
		}
		entry := command.Entry{Term: 1, Now: command.Instant(1000 + 10*i), Commands: []command.Command{c}}
		last = m.Apply(uint64(i+1), 1, command.AppendEntry(nil, entry))
	}
	for i := range last.Events {
		last.Events[i].Cause.Op = nil // the ops differ by design
	}
	_, hash := m.Hash()
	return fmt.Sprintf("%+v %+v %x", last.Replies, last.Events, hash)
}

func TestLeadingSetIsRecognized(t *testing.T) {
	const set = `if redis.call("set", KEYS[1], ARGV[1], "NX", "PX", ARGV[3]) then
		return redis.status_reply("OK") end`
	job, values := [][]byte{[]byte("job")}, [][]byte{[]byte("me:1"), []byte("2"), []byte("1000")}
	want := command.Set{
		Name: command.Name{Database: 3, Key: "job"}, Value: []byte("me:1"), Condition: command.IfAbsent,
		Expiry: command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 1000},
	}
	fast := compile(t, set+` return redis.call("get", KEYS[1])`).FastPath(3, job, values)
	if fast == nil || !reflect.DeepEqual(fast.Set, command.Op(want)) {
		t.Fatalf("FastPath = %+v, want %+v", fast, want)
	}
	edit := func(old, text string) string { return strings.Replace(set, old, text, 1) }
	for _, source := range []string{
		edit(`"NX"`, `"XX"`), edit(`"NX"`, `"NX", "GET"`), edit(`"NX", `, ""), edit(`"OK"`, `"YES"`),
		edit("ARGV[3]", "ARGV[9]"), edit("ARGV[3]", "ARGV[1]"), edit("redis.call", "redis.pcall"),
		edit("return", "redis.call('del', 'x') return"), edit("if", "redis.call('del', 'x') if"),
		edit("if redis", "if not redis"), edit(`"set"`, `"getset"`), "#!lua flags=no-writes\n" + set,
	} {
		if fast := compile(t, source).FastPath(3, job, values); fast != nil {
			t.Errorf("%s\nis mistaken for %+v", source, fast.Set)
		}
	}
	if compile(t, set).FastPath(0, [][]byte{[]byte("coordd:x")}, values) != nil {
		t.Error("a reserved key has a fast path")
	}
}
