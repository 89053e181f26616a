//go:build integration

package report

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/check"
)

func TestTheRowsAreThoseOfAViolationAndEquallyManyOfEachWorkload(t *testing.T) {
	var keys []string
	for number := range 200 {
		keys = append(keys, fmt.Sprintf("admin/%d/0", number), fmt.Sprintf("lock/%d/0", number))
	}
	keys = append(keys, "redis/0/0", "redis/10/0", "redis/2/0")
	page := Page{Results: []check.Result{
		{Violations: []string{"lock \"lock/150/0\" was held twice"}},
		{Pictures: map[string]string{"admin/199/0": ""}},
	}}
	rows := page.rows(keys)
	counts := map[byte]int{}
	for _, row := range rows[2:] {
		counts[row[0]]++
	}
	if len(rows) != mostRows || !slices.Equal(rows[:2], []string{"admin/199/0", "lock/150/0"}) {
		t.Errorf("%d rows, the first %q; want %d, those of the violations first", len(rows), rows[:2], mostRows)
	}
	if want := (mostRows - 2 - 3) / 2; counts['r'] != 3 || counts['a'] < want || counts['l'] < want {
		t.Errorf("of redis, admin and lock %d, %d and %d rows; want 3, and the rest in equal parts", counts['r'], counts['a'], counts['l'])
	}
	if last := rows[len(rows)-3:]; !slices.Equal(last, []string{"redis/0/0", "redis/2/0", "redis/10/0"}) {
		t.Errorf("the last rows are %q, want them in the order of their numbers", last)
	}
}

func TestAllLocksAreDrawnWhereThereIsRoom(t *testing.T) {
	if rows := (Page{}).rows([]string{"b/1", "a/10", "a/9"}); !slices.Equal(rows, []string{"a/9", "a/10", "b/1"}) {
		t.Errorf("rows %q", rows)
	}
}

func TestTimesInWhichTooManyCouldCountOnALockAreMarkedWhereThatIsAViolation(t *testing.T) {
	holds := []check.Held{
		{Key: "lock/0", Process: "c1", Holder: "a", From: 1e9, Until: 5e9},
		{Key: "lock/0", Process: "c2", Holder: "b", From: 4e9, Until: 7e9},
		{Key: "lock/0", Process: "c1", Holder: "c", From: 7e9, Until: 8e9},
		{Key: "shared/0", Process: "c1", Holder: "a", Mode: "shared", From: 1e9, Until: 5e9},
		{Key: "shared/0", Process: "c2", Holder: "b", Mode: "shared", From: 1e9, Until: 5e9},
		{Key: "permits/0", Process: "c1", Holder: "a", Mode: "semaphore", Permits: 2, Until: 5e9},
		{Key: "permits/0", Process: "c2", Holder: "b", Mode: "semaphore", Permits: 1, Until: 5e9},
		{Key: "permits/0", Process: "c3", Holder: "c", Mode: "semaphore", Permits: 1, From: 3e9,
			Until: 4e9},
	}
	page := Page{Holders: holds}
	if drawn := page.timeline(axis{end: 10e9}); strings.Contains(drawn, "twice") {
		t.Error("a time is marked, and no checker found anything")
	}
	page.Results = []check.Result{{Violations: []string{
		"lock/0: two count on it", "shared/0: something else", "permits/0: four permits",
	}}}
	drawn := page.timeline(axis{end: 10e9})
	for _, says := range []string{
		"lock/0: c1 and c2 could count on it together for 1s",
		"permits/0: c1 and c2 and c3 could count on it together for 1s",
	} {
		if !strings.Contains(drawn, says) {
			t.Errorf("%q is not said", says)
		}
	}
	if marks := strings.Count(drawn, `class="twice"`); marks != 2 {
		t.Errorf("%d times are marked, want those of lock/0 and permits/0:\n%s", marks, drawn)
	}
}

// In a run of ten minutes 20 ms are a thirtieth of a pixel.
func TestAShortOverlapOfALongRunCanBeSeen(t *testing.T) {
	page := Page{
		Holders: []check.Held{
			{Key: "lock/0", Process: "c1/lock/0", Holder: "7-0", From: 1e9, Until: 1e9 + 20e6},
			{Key: "lock/0", Process: "c2/lock/0", Holder: "8-0", From: 1e9 + 10e6, Until: 1e9 + 30e6},
		},
		Results: []check.Result{{Violations: []string{"lock/0: two count on it"}}},
	}
	mark := regexp.MustCompile(`width="([0-9.]+)" height="([0-9]+)" class="twice"`)
	found := mark.FindStringSubmatch(page.timeline(axis{end: 600e9}))
	if found == nil {
		t.Fatal("nothing is marked")
	}
	if width, err := strconv.ParseFloat(found[1], 64); err != nil || width < leastMark {
		t.Errorf("the mark is %s wide, %v", found[1], err)
	}
}

func TestHoldsSideBySideHaveLanesOfTheirOwn(t *testing.T) {
	lane, count := lanes([]check.Held{
		{From: 5, Until: 9}, {From: 1, Until: 4}, {From: 2, Until: 6}, {From: 4, Until: 5},
	})
	if want := []int{0, 0, 1, 0}; count != 2 || !slices.Equal(lane, want) {
		t.Errorf("%d lanes, %v; want 2, %v", count, lane, want)
	}
}

func TestALockIsNotNamedByALongerName(t *testing.T) {
	for text, want := range map[string]bool{
		"lock/1/1: two count on it": true, `"lock/1/1" was held twice`: true,
		"lock/1/10: no": false, "multilock/1/1: no": false, "lock/1/10 and lock/1/1": true,
		"a/lock/1/1: no": false, "": false,
	} {
		if got := Names(text, "lock/1/1"); got != want {
			t.Errorf("%q names lock/1/1: %v", text, got)
		}
	}
}

func TestTheTimesBelowAChartAreRound(t *testing.T) {
	for _, c := range []struct {
		begin, end int64
		labels     []string
	}{
		{100e9, 104e9, []string{"0 s", "0.5 s", "1 s", "1.5 s", "2 s", "2.5 s", "3 s", "3.5 s", "4 s"}},
		{103_141e6, 103_150e6, []string{
			"3.141 s", "3.142 s", "3.143 s", "3.144 s", "3.145 s", "3.146 s", "3.147 s", "3.148 s",
			"3.149 s", "3.15 s",
		}},
	} {
		if _, labels := ticks(c.begin, c.end, 100e9); !slices.Equal(labels, c.labels) {
			t.Errorf("from %d to %d: %q", c.begin, c.end, labels)
		}
	}
}

func TestClientsAreToldApartByColour(t *testing.T) {
	var page Page
	for _, process := range []string{"c3/lock/0", "c1/lock/0", "c2/lock/1", "c1/redis/1"} {
		page.Holders = append(page.Holders, check.Held{Key: "lock/0", Process: process})
	}
	colours := page.colours()
	seen := map[string]string{}
	for client, colour := range colours {
		if other := seen[colour]; other != "" {
			t.Errorf("%s and %s have the colour %s", client, other, colour)
		}
		seen[colour] = client
	}
	if len(colours) != 3 {
		t.Errorf("colours %v, want one for each of c1, c2 and c3", colours)
	}
}
