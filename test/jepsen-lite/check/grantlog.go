package check

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/coordd/coordd/internal/testkit/committed"
	"github.com/coordd/coordd/test/jepsen-lite/check/grants"
)

// fairness holds the findings of package grants for a log.
type fairness struct {
	seen       map[string]int
	violations map[string][]string
	// refused counts the refusals in the log, by session and lock names.
	refused map[string]int
	err     error
}

// fairness checks the log once and caches the result for all checkers.
func (l *Log) fairness() *fairness {
	if l.fair != nil {
		return l.fair
	}
	judge := grants.New()
	l.fair = &fairness{
		seen: judge.Seen, violations: map[string][]string{}, refused: map[string]int{},
	}
	for _, entry := range l.Entries {
		if len(entry.Commands) == 0 || entry.TermMatched != nil && !*entry.TermMatched {
			continue // the state machine applied nothing
		}
		converted, err := grantEntry(entry)
		if err != nil {
			l.fair.err = err
			break
		}
		for _, violation := range judge.Enter(converted) {
			l.fair.violations[violation.Of] = append(l.fair.violations[violation.Of], violation.Text)
		}
		for _, c := range converted.Commands {
			if c.Reply.Error == "HELD" {
				l.fair.refused[refusalKey(c.Session, c.Names)]++
			}
		}
	}
	return l.fair
}

// refusalKey identifies a session and the locks that it was refused.
func refusalKey(session string, names []string) string {
	return session + " " + strings.Join(names, "+")
}

// logged holds the fields of a logged command that package grants needs.
type logged struct {
	Kind     string            `json:"kind"`
	Name     json.RawMessage   `json:"name"`
	Names    []json.RawMessage `json:"names"`
	Database int               `json:"database"`
	Mode     string            `json:"mode"`
	Permits  int               `json:"permits"`
	Limit    int               `json:"limit"`
	Session  string            `json:"session"`
	Owner    json.RawMessage   `json:"owner"`
	Delay    int64             `json:"delay_ms"`
	AtLeast  int64             `json:"at_least_ms"`
	Outages  int64             `json:"total_ms"`
	ToWaiter string            `json:"to_waiter"`
	// Condition is the condition of a Redis SET.
	Condition string `json:"condition"`

	Pool       json.RawMessage `json:"pool"`
	Worker     json.RawMessage `json:"worker"`
	Partitions int             `json:"partitions"`
	Debounce   int64           `json:"debounce_ms"`
	Warmup     int64           `json:"warmup_ms"`
	Grace      int64           `json:"grace_ms"`
	Weight     int             `json:"weight"`
	Partition  int             `json:"partition"`
	Report     int64           `json:"report"`
	Unhealthy  json.RawMessage `json:"unhealthy"`

	Request string          `json:"request"`
	Number  uint64          `json:"number"`
	Command *logged         `json:"command"`
	Reply   json.RawMessage `json:"reply"`
}

// grantEntry converts a log entry for package grants.
func grantEntry(entry committed.Entry) (grants.Entry, error) {
	converted := grants.Entry{
		Index: entry.Index, NowMS: entry.NowMS, Events: entry.Events, Pools: entry.Pools,
	}
	for _, raw := range entry.Commands {
		var one logged
		// Other command kinds may use the same field names with different types.
		if err := json.Unmarshal(raw, &one); err != nil && one.judged() {
			return converted, fmt.Errorf("entry %d: %w", entry.Index, err)
		}
		converted.Commands = append(converted.Commands, one.command())
	}
	return converted, nil
}

// judged reports whether package grants checks commands of this kind.
func (a *logged) judged() bool {
	for _, part := range []string{"lock_", "hold_", "pool_", "session_", "election_", "numbered"} {
		if strings.HasPrefix(a.Kind, part) {
			return true
		}
	}
	return false
}

func (a *logged) command() grants.Command {
	var requests []string
	bound, _, numbered := strings.Cut(a.Request, "/")
	if numbered {
		requests = append(requests, a.Request)
	}
	reply := parseReply(a.Reply)
	if a.Kind == "numbered" && a.Command != nil {
		requests = append(requests, fmt.Sprintf("%s #%d", a.Session, a.Number))
		a = a.Command
	}
	if strings.HasPrefix(a.Kind, "pool_join") && a.Number != 0 {
		requests = append(requests, fmt.Sprintf("%s #%d", a.Session, a.Number))
	}
	if a.Kind == "unless_stale" && a.Command != nil {
		a = a.Command
	}
	converted := grants.Command{
		Kind: a.Kind, Requests: requests, Mode: a.Mode, Permits: a.Permits, Limit: a.Limit,
		Session: a.Session, Owner: optional(a.Owner), Bound: bound,
		IfAbsent: a.Condition == "if_absent" && a.Database == 0, Delay: a.Delay, AtLeast: a.AtLeast,
		Candidate: a.ToWaiter, Pool: optional(a.Pool), Worker: optional(a.Worker),
		Partitions: a.Partitions, Debounce: a.Debounce, Grace: a.Grace, Weight: a.Weight, Reply: reply,
		Warmup: a.Warmup, OutagesMS: a.Outages,
		Partition: a.Partition, Report: a.Report,
		Unhealthy: optional(a.Unhealthy) != "",
	}
	if a.Session != "" {
		converted.Bound = a.Session
	}
	for _, name := range a.Names {
		converted.Names = append(converted.Names, textOf(name))
	}
	if len(a.Names) == 0 && len(a.Name) > 0 {
		converted.Names = []string{textOf(a.Name)}
	}
	return converted
}

// optional decodes a string that may be missing.
func optional(raw json.RawMessage) string {
	if len(raw) == 0 {
		return ""
	}
	return textOf(raw)
}

// parseReply extracts the fields of a reply that package grants needs.
func parseReply(raw json.RawMessage) (reply grants.Reply) {
	var fields struct {
		Again      bool   `json:"again"`
		Error      string `json:"error"`
		Waiter     string `json:"waiter"`
		DeadlineMS int64  `json:"deadline_ms"`
		Queued     *int64 `json:"queued"`
		Report     int64  `json:"report"`
	}
	switch {
	case string(raw) == "null":
		reply.Nil = true
	case json.Unmarshal(raw, &reply.Number) == nil:
	case json.Unmarshal(raw, &fields) == nil:
		reply.Again, reply.Waiter, reply.DeadlineMS = fields.Again, fields.Waiter, fields.DeadlineMS
		reply.Report = fields.Report
		if fields.Queued != nil {
			reply.DeadlineMS = 0 // it is that of the wait, even if the same entry grants the lease
		}
		reply.Error, _, _ = strings.Cut(fields.Error, " ")
	}
	return reply
}
