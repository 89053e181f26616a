package schedule

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
)

var update = flag.Bool("update", false, "rewrite the output in the transcripts")

// A transcript has one step per line, each followed by its output on lines that begin with ">".
//
//	send N COUNT OP [KEY]   connection N sends a request; a "#" in KEY becomes the op's index
//	propose                 starts batches for as long as one is due
//	apply [LOCK]            applies the oldest batch, which hands LOCK over
//	fail                    the outcome of the oldest batch is unknown
//	close                   rejects what waits
//	max-in-flight COUNT     the default is 2
//	wait DURATION           lets time pass
//	repeat COUNT STEP; …    runs steps without output
func TestTranscripts(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			want, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			p := player{t: t, Scheduler: Scheduler{MaxInFlight: 2}}
			for line := range strings.Lines(string(want)) {
				if !strings.HasPrefix(line, ">") {
					p.output = append(p.output, line...)
					p.step(line)
				}
			}
			if *update {
				err = os.WriteFile(path, p.output, 0o600)
			} else if !bytes.Equal(p.output, want) {
				t.Errorf("the output differs; run with -update and review the diff:\n%s", p.output)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

type player struct {
	Scheduler
	t      *testing.T
	now    time.Duration
	output []byte
}

func (p *player) printf(format string, args ...any) {
	p.output = fmt.Appendf(p.output, "> "+format+"\n", args...)
}

func (p *player) number(word string) int {
	n, err := strconv.Atoi(word)
	if err != nil {
		p.t.Fatal(err)
	}
	return n
}

func (p *player) step(line string) {
	words := append(strings.Fields(line), "", "")
	switch words[0] {
	case "", "#":
	case "send":
		p.send(p.number(words[1]), p.number(words[2]), words[3], words[4])
	case "propose":
		p.propose()
	case "apply":
		replies := slices.Repeat([]command.Reply{command.OK()}, p.inFlight[0].Len())
		p.Applied(p.inFlight[0], Report{Replies: replies, HandedOver: words[1]}, p.now)
	case "fail":
		p.Fail(p.inFlight[0], request.Unknown)
	case "max-in-flight":
		p.MaxInFlight = p.number(words[1])
	case "close":
		p.RejectWaiting()
	case "wait":
		d, err := time.ParseDuration(words[1])
		if err != nil {
			p.t.Fatal(err)
		}
		p.now += d
	case "repeat":
		length := len(p.output)
		for range p.number(words[1]) {
			for step := range strings.SplitSeq(strings.Join(words[2:], " "), ";") {
				p.step(step)
			}
		}
		p.output = p.output[:length]
	default:
		p.t.Fatalf("unknown step %q", line)
	}
}

func (p *player) send(lane, count int, word, key string) {
	acquire := func(key string, wait int64) command.Op {
		return command.Numbered{Op: command.HoldAcquire{Names: []string{key}, WaitMilliseconds: wait}}
	}
	build := map[string]func(string) command.Op{
		"set": optest.Set, "setnx": optest.SetNX, "setlarge": optest.SetLarge, "del": optest.Delete,
		"acquire":   func(key string) command.Op { return acquire(key, 1000) },
		"try":       func(key string) command.Op { return acquire(key, 0) },
		"join":      func(key string) command.Op { return acquire(key, 1000).(command.Numbered).Op },
		"release":   func(string) command.Op { return command.Numbered{Op: command.HoldRelease{}} },
		"open":      func(string) command.Op { return command.SessionOpen{} },
		"close":     func(string) command.Op { return command.SessionClose{} },
		"keepalive": func(string) command.Op { return command.SessionKeepAlive{} },
	}[word]
	var all ops
	for i := range count {
		all = append(all, build(strings.ReplaceAll(key, "#", strconv.Itoa(i))))
	}
	r := optest.Numbered(uint64(lane), all...)
	if word == "keepalive" {
		r.Class = request.Keepalives
	}
	r.Done = func(result request.Result) {
		outcome := map[request.Outcome]string{
			request.Done: "done", request.NotProposed: "not proposed", request.Unknown: "unknown",
		}[result.Outcome]
		p.printf("connection %d: %s, %d replies", lane, outcome, len(result.Replies))
	}
	p.Add(r, p.now)
}

func (p *player) propose() {
	for !p.Full() {
		due, wait := p.Due(p.now)
		b := p.Next(p.now, command.EntrySize{})
		if !due || b.Len() == 0 {
			if wait > 0 {
				p.printf("linger for %s", wait)
			}
			return
		}
		p.Start(b, p.now)
		var parts []string
		for _, it := range b.items {
			others := func(s slot) bool { return s.item != it }
			count := len(slices.DeleteFunc(slices.Clone(b.slots), others))
			parts = append(parts, fmt.Sprintf("%d of connection %d", count, it.Lane))
		}
		p.printf("batch: %s", strings.Join(parts, ", "))
	}
}
