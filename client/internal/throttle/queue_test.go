package throttle

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"
)

var start = time.Unix(1000, 0)

// drain returns the numbers of all entries, in the order of sending.
func drain(q *Queue[int], roundTrip time.Duration) (order []int) {
	for e := q.Next(start, roundTrip); e != nil; e = q.Next(start, roundTrip) {
		q.Remove(e)
		order = append(order, e.Value)
	}
	return order
}

func TestQueueOrder(t *testing.T) {
	for name, test := range map[string]struct {
		seconds []time.Duration // until each deadline; 0 is none, 2 too little, and 1 one round trip
		names   string
		want    []int
	}{
		"without deadlines":        {[]time.Duration{0, 0, 0}, "abc", []int{0, 1, 2}},
		"equal deadlines":          {[]time.Duration{5, 5, 5}, "abc", []int{0, 1, 2}},
		"urgent ones take turns":   {[]time.Duration{0, 9, 0, 3, 4}, "abcde", []int{0, 3, 1, 4, 2}},
		"one name keeps order":     {[]time.Duration{0, 0, 0, 3}, "abcc", []int{0, 2, 1, 3}},
		"late ones, newest first":  {[]time.Duration{2, 2, 0, 5}, "abcd", []int{2, 3, 1, 0}},
		"late ones behind a batch": {[]time.Duration{0, 0, 0, 2, 2}, "abcde", []int{0, 4, 1, 3, 2}},
		"too late for a reply":     {[]time.Duration{0, 0, 1, 1, 5}, "abcde", []int{0, 4, 1, 3, 2}},
		"too late among others":    {[]time.Duration{5, 5, 1, 5, 1}, "abcde", []int{0, 1, 3, 4, 2}},
	} {
		var q Queue[int]
		for i, seconds := range test.seconds {
			var deadline time.Time
			if seconds > 0 {
				deadline = start.Add(seconds * time.Second)
			}
			q.Push(i, []string{test.names[i : i+1]}, deadline)
		}
		if got := drain(&q, time.Second); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestEntriesThatShareANameKeepTheirOrder(t *testing.T) {
	var q Queue[int]
	all := make([]*Entry[int], 1000)
	for i := range all {
		names := []string{strconv.Itoa(rand.N(99)), strconv.Itoa(rand.N(99))}
		all[i] = q.Push(i, names, start.Add(time.Second+rand.N(time.Minute)))
	}
	for _, e := range all[400:500] {
		q.Remove(e)
		q.Remove(e)
	}
	order, last := drain(&q, 0), map[string]int{}
	for _, number := range order {
		for _, link := range all[number].links {
			name := link.name
			if last[name] > number {
				t.Fatalf("%d has overtaken %d", last[name], number)
			}
			last[name] = number
		}
	}
	if len(order) != 900 || q.Len()+len(q.byName)+len(q.byDeadline) != 0 {
		t.Errorf("%d entries were sent, and these remain: %+v", len(order), q.byName)
	}
}

func TestEntriesKeepTheirOrderAfterOneSlowReply(t *testing.T) {
	for _, test := range []struct {
		behindBatch bool
		roundTrip   time.Duration
	}{{false, time.Minute}, {true, 10 * time.Second}, {true, 13 * time.Second}, {true, time.Minute}} {
		var q Queue[int]
		for i := range 10 {
			if i < 5 && test.behindBatch {
				q.Push(-1, []string{"batch"}, time.Time{})
			} else if i >= 5 {
				q.Push(i, []string{"a"}, start.Add(time.Duration(20-i)*time.Second))
			}
		}
		q.Next(start, test.roundTrip)
		q.Next(start, test.roundTrip)
		got := slices.DeleteFunc(drain(&q, 0), func(i int) bool { return i < 0 })
		if !slices.Equal(got, []int{5, 6, 7, 8, 9}) || q.late.Len() != 0 {
			t.Errorf("%+v: the order is %v", test, got)
		}
	}
}

func TestEntryIsUrgentAgainAfterOneSlowReply(t *testing.T) {
	var q Queue[int]
	for i := range 5 {
		q.Push(i, []string{"batch"}, time.Time{})
	}
	q.Push(5, []string{"handler"}, start.Add(time.Second))
	q.Next(start, time.Minute)
	q.Next(start, time.Minute)
	if got, want := drain(&q, 0), []int{0, 5, 1, 2, 3, 4}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The estimate changes with each reply, and Next runs under a mutex that keepalives need too.
func TestChangingEstimateMovesNoEntryTwice(t *testing.T) {
	var q Queue[int]
	for i := range 1000 {
		q.Push(i, []string{"a"}, start.Add(time.Second))
	}
	if got := testing.AllocsPerRun(10, func() {
		q.Next(start, time.Minute)
		q.Next(start, 0)
	}); got != 0 {
		t.Errorf("two calls made %v allocations", got)
	}
}
