package trial

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestRowCountsFaultEffects(t *testing.T) {
	run, err := readHistory(filepath.Join("testdata", "history.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	row := Row{System: "coordd", Fault: "failover", Rounds: 1, HasTokens: true}
	row.count(run)
	want := Row{
		System:    "coordd",
		Fault:     "failover",
		Rounds:    1,
		Holds:     2,
		Overlaps:  1,
		Unguarded: 2,
		HasTokens: true,
		Refused:   1,
		Accepted:  1,
		Fooled:    1,
	}
	if !reflect.DeepEqual(row, want) {
		t.Errorf(
			"got %+v, want %+v: a refused read is not a write, and only a token smaller than one "+
				"that the register has seen is stale",
			row,
			want,
		)
	}
	row.Log = &LogFindings{Holds: 9, Total: 3}
	var table strings.Builder
	if err := Table(
		&table,
		[]Row{
			row,
			{System: "redlock", Fault: Control},
			{System: "coordd", Log: &LogFindings{Problem: "gone"}},
		},
	); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"| coordd | failover | 1 (0 hit) | 2 | 1 | 2 | 1 | 1 | 1 | 3 of 9 |",
		"| redlock | none | 0 | 0 | 0 | " +
			"0 | no tokens | no tokens | no tokens | no log to read |", "| unknown |",
	} {
		if !strings.Contains(table.String(), line) {
			t.Errorf("the table lacks %s:\n%s", line, table.String())
		}
	}
}
