package pools

import (
	"strconv"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Pool is a pool of partitions that workers share.
type Pool struct {
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`
	Partitions  int    `json:"partitions"`
	Zones       string `json:"zones"`
	DebounceMs  int64  `json:"debounce_ms"`
	DrainMs     int64  `json:"drain_ms"`
	Moves       int64  `json:"moves"`
	Version     int64  `json:"version"`
	// RebalanceInMs is how long it is until the next rebalance; 0: none is planned.
	RebalanceInMs int64 `json:"rebalance_in_ms"`
	WorkersTotal  int   `json:"workers_total"`
	Owned         int   `json:"owned"`
	Draining      int   `json:"draining"`
	Free          int   `json:"free"`
	Waiting       int   `json:"waiting"`
	Overdue       int   `json:"overdue"`
	// Workers are there only when one pool was asked for.
	Workers []Worker `json:"workers,omitempty"`

	WarmupMs  int64          `json:"warmup_ms"`
	Balance   string         `json:"balance,omitempty"`
	ReportMs  int64          `json:"report_ms"`
	Tolerance int            `json:"tolerance,omitempty"`
	Preparing int            `json:"preparing"`
	Hottest   []HotPartition `json:"hottest,omitempty"`

	Failures
}

// HotPartition is a partition with its reported load, in units of work per minute.
type HotPartition struct {
	Partition int    `json:"partition"`
	Worker    string `json:"worker"`
	Load      int64  `json:"load"`
}

// Moving is how many partitions change hands, or are to.
func (p Pool) Moving() int { return p.Draining + p.Waiting }

// OwnedBy is how many partitions a worker owns; none if it is no member.
func (p Pool) OwnedBy(worker string) int {
	for _, w := range p.Workers {
		if w.ID == worker {
			return w.Owned
		}
	}
	return 0
}

// Worker is a member of a pool.
type Worker struct {
	ID      string `json:"worker"`
	Epoch   string `json:"epoch"`
	Session string `json:"session,omitempty"`
	Zone    string `json:"zone,omitempty"`
	Weight  int64  `json:"weight"`
	Address string `json:"address,omitempty"`
	// State is active, leaving or reserved.
	State string `json:"state"`
	// Starting is true until the worker has reported its start.
	Starting bool `json:"starting,omitempty"`
	// ReservedForMs is how long the place of one that is away is still kept.
	ReservedForMs int64 `json:"reserved_for_ms,omitempty"`
	Owned         int   `json:"owned"`
	Draining      int   `json:"draining"`
	Target        int   `json:"target"`
	MemberMs      int64 `json:"member_ms"`
	Preparing     int   `json:"preparing"`
	Load          int64 `json:"load"` // units of work per minute

	Condition
}

// Gives is how many of its partitions others are to have: those that drain, or what it has beyond its target. Partitions that it gives and gets at the same time cancel out.
func (w Worker) Gives() int { return max(w.Draining, w.Owned-w.Target, 0) }

// Gets is how many partitions it is to have that it does not own yet.
func (w Worker) Gets() int { return max(w.Target-(w.Owned-w.Gives()), 0) }

// Partition is who owns a partition now.
type Partition struct {
	Partition int    `json:"partition"`
	Owner     string `json:"owner,omitempty"`
	Token     string `json:"token"` // of the last grant; "0" when it was never granted
	State     string `json:"state"` // free, owned or draining
	Parked    bool   `json:"parked,omitempty"`
}

// Explanation says where a key is, and why.
type Explanation struct {
	Pool        string   `json:"pool"`
	Key         string   `json:"key"`
	Incarnation string   `json:"incarnation"`
	Version     int64    `json:"version"`
	Partition   int      `json:"partition"`
	Owner       string   `json:"owner,omitempty"`
	Address     string   `json:"address,omitempty"`
	Token       string   `json:"token"`
	State       string   `json:"state"`
	Parked      bool     `json:"parked,omitempty"`
	Target      string   `json:"target,omitempty"`
	Standbys    []string `json:"standbys,omitempty"`
	Text        string   `json:"text"`
}

// states are the words for the numbers by which the cluster tells the state of a partition.
var states = [...]string{"free", "owned", "draining"}

func stateOf(n int64) string {
	if n < 0 || n >= int64(len(states)) {
		return strconv.FormatInt(n, 10)
	}
	return states[n]
}

// ReadPool reads a pool map.
func ReadPool(value wire.Value) Pool {
	f := wire.FieldsOf(value)
	now := f.Number("now_ms")
	pool := Pool{
		Name: f.Text("name"), Incarnation: f.Text("incarnation"), Partitions: f.Count("partitions"),
		Zones: f.Text("zones"), DebounceMs: f.Number("debounce_ms"), DrainMs: f.Number("drain_ms"),
		Moves: f.Number("moves"), Version: f.Number("version"),
		RebalanceInMs: f.Until("rebalance_ms", now).Milliseconds(),
		WorkersTotal:  f.Count("workers_total"), Owned: f.Count("owned"),
		Draining: f.Count("draining"), Free: f.Count("free"), Waiting: f.Count("waiting"),
		Overdue: f.Count("overdue"), WarmupMs: f.Number("warmup_ms"), Balance: f.Text("balance"),
		ReportMs: f.Number("report_ms"), Tolerance: f.Count("tolerance"),
		Preparing: f.Count("preparing"), Failures: readFailures(f, now),
	}
	for _, hot := range f.Maps("hottest") {
		pool.Hottest = append(pool.Hottest,
			HotPartition{hot.Count("partition"), hot.Text("worker"), hot.Number("load")})
	}
	for _, w := range f.Maps("workers") {
		pool.Workers = append(pool.Workers, Worker{
			ID: w.Text("worker"), Epoch: w.Text("epoch"), Session: w.Text("session"),
			Zone: w.Text("zone"), Weight: w.Number("weight"), Address: w.Text("address"),
			State: w.Text("state"), ReservedForMs: w.Until("until_ms", now).Milliseconds(),
			Owned: w.Count("owned"), Draining: w.Count("draining"), Target: w.Count("target"),
			MemberMs: max(0, now-w.Number("since_ms")), Preparing: w.Count("preparing"),
			Load: w.Number("load"), Starting: w.Number("starting") != 0, Condition: readCondition(w, now),
		})
	}
	return pool
}

// ReadPartitions reads a whole table map. It has a row for every partition, those that were never granted too.
func ReadPartitions(value wire.Value) []Partition {
	f := wire.FieldsOf(value)
	table := make([]Partition, max(0, f.Count("partitions")))
	for i := range table {
		table[i] = Partition{Partition: i, Token: "0", State: states[0]}
	}
	rows := f.List("changes")
	for ; len(rows) >= 4; rows = rows[4:] {
		number, _ := rows[0].Int()
		token, _ := rows[2].Int()
		state, _ := rows[3].Int()
		if number >= 0 && number < int64(len(table)) {
			table[number] = Partition{
				Partition: int(number), Owner: string(rows[1].Text),
				Token: strconv.FormatInt(token, 10), State: stateOf(state),
			}
		}
	}
	for _, parked := range f.List("parked") {
		number, _ := parked.Int()
		if number >= 0 && number < int64(len(table)) {
			table[number].Parked = true
		}
	}
	return table
}

// ReadExplanation reads what the cluster explains about a key.
func ReadExplanation(key string, value wire.Value) Explanation {
	f := wire.FieldsOf(value)
	e := Explanation{
		Pool: f.Text("pool"), Key: key, Incarnation: f.Text("incarnation"),
		Version: f.Number("version"), Partition: f.Count("partition"), Owner: f.Text("owner"),
		Address: f.Text("address"), Token: strconv.FormatInt(f.Number("token"), 10),
		State: stateOf(f.Number("state")), Target: f.Text("target"), Text: f.Text("text"),
		Parked: f.Flag("parked"),
	}
	e.Standbys = f.Texts("standbys")
	return e
}

// Evicted is what an eviction did: how many partitions the worker owned, and the version of the pool since.
type Evicted struct {
	Partitions int
	Version    int64
}

// ReadEvicted reads the answer to an eviction.
func ReadEvicted(value wire.Value) Evicted {
	f := wire.FieldsOf(value)
	return Evicted{f.Count("partitions"), f.Number("version")}
}
