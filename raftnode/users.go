package raftnode

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport"
)

// usersInterval is how often a node compares its configured users with those of the other members.
const usersInterval = 2 * time.Second

// userWatch connects the users in the state with the listeners that enforce them.
type userWatch struct {
	changed  chan struct{} // signalled by the goroutine that applies the log
	callback atomic.Pointer[func(starting bool)]
	current  atomic.Bool // the callback has seen the users of a state that had caught up
	report   atomic.Pointer[transport.UsersReport]
	differ   atomic.Pointer[[]string] // IDs of the members whose configured users differ
}

func (w *userWatch) signal() { syncutil.Signal(w.changed) }

func (w *userWatch) notify() {
	if callback := w.callback.Load(); callback != nil {
		(*callback)(!w.current.Load())
	}
}

func (w *userWatch) caughtUp() {
	w.notify()
	w.current.Store(true)
}

// deliver runs the callback outside the goroutine that applies the log, until ctx ends.
func (w *userWatch) deliver(ctx context.Context) {
	for {
		select {
		case <-w.changed:
			w.notify()
		case <-ctx.Done():
			return
		}
	}
}

// addTo adds the result of the last comparison to a status.
func (w *userWatch) addTo(status *transport.Status) {
	if differ := w.differ.Load(); differ != nil && len(*differ) > 0 {
		status.UsersDifferFrom = slices.Clone(*differ)
		status.Notices = append(status.Notices, "the users in this node's users file and flags "+
			"differ from those of member "+strings.Join(*differ, " and ")+"; its log names them")
	}
}

// Users implements transport.Node.
func (n *Node) Users() ([]command.User, uint64) { return n.machine.Users() }

// WatchUsers implements transport.Node.
func (n *Node) WatchUsers(changed func(starting bool)) { n.users.callback.Store(&changed) }

// ReportUsers implements transport.Node.
func (n *Node) ReportUsers(report transport.UsersReport) { n.users.report.Store(&report) }

// AwaitUsers implements transport.Node.
func (n *Node) AwaitUsers(ctx context.Context) error {
	if n.users.current.Load() {
		return nil
	}
	err := ctx.Err()
	if err == nil {
		err = n.Sync(ctx)
	}
	switch transport.CodeOf(err) {
	case command.CodeNoLeader, command.CodeShuttingDown:
		return err
	}
	if err != nil {
		return errNotReady
	}
	n.users.caughtUp()
	return nil
}

func (n *Node) usersAnswer() []byte {
	report := n.users.report.Load()
	if report == nil {
		return nil
	}
	answer, _ := json.Marshal(report) // a number and strings always encode
	return answer
}

// AskUsers implements transport.Node.
func (n *Node) AskUsers(ctx context.Context) (map[string]transport.UsersReport, bool) {
	if n.engine() == nil {
		return nil, false
	}
	reports, complete := map[string]transport.UsersReport{}, true
	for _, reply := range n.broadcast(ctx, surveyTimeout, classUsers, nil) {
		var report transport.UsersReport
		if reply.Err != nil || json.Unmarshal(reply.Value, &report) != nil {
			complete = false
			continue
		}
		reports[string(reply.From.NodeID)] = report
	}
	return reports, complete
}

// compareUsers finds the members whose configured users differ from this node's, until ctx ends.
func (n *Node) compareUsers(ctx context.Context) {
	var logged map[string][]string
	for syncutil.Sleep(ctx, usersInterval); ctx.Err() == nil; syncutil.Sleep(ctx, usersInterval) {
		own := n.users.report.Load()
		if own == nil || !n.users.current.Load() {
			continue
		}
		reports, _ := n.AskUsers(ctx)
		stored, _ := n.machine.Users()
		found := map[string][]string{}
		for id, report := range reports {
			names := differingUsers(own.Configured, report.Configured, stored)
			if len(names) == 0 {
				continue
			}
			found[id] = names
			if !slices.Equal(names, logged[id]) {
				n.log.Warn("the configured users differ between this node and another member; give all "+
					"nodes the same users file, or define the users with coordd users",
					"member", id, "users", strings.Join(names, " "))
			}
		}
		logged = found
		members := slices.Sorted(maps.Keys(found))
		n.users.differ.Store(&members)
	}
}

// differingUsers returns the sorted names whose digests differ. Users that the log defines are the
// same on all nodes, whatever those configure.
func differingUsers(a, b map[string]string, stored []command.User) []string {
	differing := map[string]bool{}
	for _, digests := range []map[string]string{a, b} {
		for name := range digests {
			if a[name] != b[name] {
				differing[name] = true
			}
		}
	}
	for i := range stored {
		delete(differing, stored[i].Name)
	}
	return slices.Sorted(maps.Keys(differing))
}
