package membership_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/cockroachdb/datadriven"

	"github.com/coordd/coordd/client/internal/membership"
)

// TestTranscripts runs the files in testdata, which -rewrite updates. Each directive is an event.
// Its output has the actions, and the next request unless one is in flight.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var w worker
		datadriven.RunTest(t, path, w.run)
	})
}

type worker struct {
	*membership.State
	inFlight bool
}

func (w *worker) run(t *testing.T, d *datadriven.TestData) string {
	actions, err := w.apply(t, d)
	var lines []string
	if err != nil {
		lines = append(lines, "error: "+err.Error())
	}
	for _, a := range actions {
		line := fmt.Sprint(a.Kind, " ", a.Partition)
		switch a.Kind {
		case membership.Assign:
			line += fmt.Sprint(" token ", a.Token)
		case membership.Prepare:
			line += " from " + a.Owner
		}
		lines = append(lines, line)
	}
	if d.Cmd == "left" || d.Cmd == "noworker" {
		return fmt.Sprint("may have left: ", w.MayHaveLeft())
	}
	if !w.inFlight {
		var request membership.Request
		if request, w.inFlight = w.Next(); request.Restart {
			lines = append(lines, "> POOL.LEAVE RESTART")
		} else if w.inFlight {
			words := append([]string{"> POOL.SYNC"}, request.Report.Words()...)
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return strings.Join(lines, "\n")
}

func (w *worker) apply(t *testing.T, d *datadriven.TestData) ([]membership.Action, error) {
	number := func(key string) (n int) {
		d.MaybeScanArgs(t, key, &n)
		return n
	}
	if slices.Contains([]string{"answer", "fail", "left", "noworker"}, d.Cmd) {
		if !w.inFlight {
			d.Fatalf(t, "no request is in flight")
		}
		w.inFlight = false
	}
	switch d.Cmd {
	case "join":
		*w = worker{State: membership.New("9-0", 8, d.HasArg("starting"))}
	case "answer":
		a := membership.Assignment{
			Epoch: "9-0", Partitions: 8, Owned: pairs(t, d, "owned"),
		}
		d.MaybeScanArgs(t, "epoch", &a.Epoch)
		d.MaybeScanArgs(t, "draining", &a.Draining)
		for _, key := range []string{"awaited", "accepted"} {
			for _, pair := range pairs(t, d, key) {
				a.Incoming = append(a.Incoming, membership.Incoming{
					Partition: pair.Partition, Token: pair.Value, Owner: "b", Awaited: key == "awaited",
				})
			}
		}
		return w.Answered(a)
	case "fail", "noworker":
		w.Failed(!d.HasArg("unsure"))
	case "left":
		w.Left()
	case "push":
		w.Outdate()
	case "poll":
		w.Poll()
	case "assigned":
		return w.Assigned(number("p")), nil
	case "stopped":
		return w.Stopped(number("p")), nil
	case "prepared":
		w.Prepared(number("p"))
	case "preparation-ended":
		return w.PreparationEnded(number("p")), nil
	case "allow-start":
		w.AllowStart()
	case "healthy":
		w.SetHealth(nil)
	case "unhealthy":
		w.SetHealth(errors.New(d.Input))
	case "failing":
		w.SetFailing(number("count"))
	case "loads":
		w.SetLoads(pairs(t, d, "of"))
	case "leave":
		w.Leave()
	case "restart":
		return w.Restart(), nil
	case "end":
		return w.End(), nil
	case "crash":
		w.Crash()
	case "panic":
		w.LeaveAfterPanic(number("p"))
	default:
		d.Fatalf(t, "unknown directive %q", d.Cmd)
	}
	return nil, nil
}

// pairs reads an argument such as owned=(0:11,2:13).
func pairs(t *testing.T, d *datadriven.TestData, key string) (list []membership.Pair) {
	arg, _ := d.Arg(key)
	for _, text := range arg.Vals {
		left, right, _ := strings.Cut(text, ":")
		partition, err1 := strconv.Atoi(left)
		value, err2 := strconv.ParseUint(right, 10, 64)
		if err := errors.Join(err1, err2); err != nil {
			d.Fatalf(t, "%v", err)
		}
		list = append(list, membership.Pair{Partition: partition, Value: value})
	}
	return list
}

func TestReasonFitsTheClustersLimit(t *testing.T) {
	for reason, wantBytes := range map[string]int{
		strings.Repeat("x", 256): 256, strings.Repeat("x", 257): 256, strings.Repeat("€", 1000): 255,
	} {
		s := membership.New("9-0", 8, false)
		s.SetHealth(errors.New(reason))
		request, _ := s.Next()
		if got := request.Report.Unhealthy; len(got) != wantBytes || !utf8.ValidString(got) {
			t.Errorf("a reason of %d bytes became %q", len(reason), got)
		}
	}
}
