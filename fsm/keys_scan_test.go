package fsm

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestKeysAndScanMatchEveryNameOfTheirDatabaseOnce(t *testing.T) {
	for _, count := range []int{0, leafRows - 1, leafRows, leafRows + 1, 3 * leafRows} {
		l := raised(t)
		for i := range 2 * count {
			key := command.Name{Database: uint8(i % 2), Key: fmt.Sprint("k", i)}
			l.must(command.Set{Name: key, Value: []byte("v")})
		}
		read := func(op command.Op) []command.Reply {
			return l.m.Answer(&Query{Ops: []command.Op{op}}, l.now, Manner{}).Replies[0].Elements
		}
		if found := len(read(command.Keys{Match: "k*"})); found != count {
			t.Errorf("KEYS finds %d of %d names", found, count)
		}
		found, scan := 0, command.Scan{Match: "k*", Count: leafRows}
		for more := true; more; more = scan.Cursor != 0 {
			page := read(scan)
			found += len(page[1].Elements)
			if _, err := fmt.Sscan(string(page[0].Text), &scan.Cursor); err != nil {
				t.Fatal(err)
			}
		}
		if found != count {
			t.Errorf("SCAN finds %d of %d names", found, count)
		}
	}
}

// BenchmarkKeys matches a pattern against a million names.
func BenchmarkKeys(b *testing.B) {
	l := raised(b)
	for part := range 1000 {
		some := pairs(1000)
		for i := range some {
			some[i].Name.Key = fmt.Sprint("k:", part, ":", i)
		}
		l.must(command.MultiSet{Pairs: some})
	}
	for b.Loop() {
		l.m.Answer(&Query{Ops: []command.Op{command.Keys{Match: "zzz*1"}}}, l.now, Manner{})
	}
}
