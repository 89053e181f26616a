package recent

import (
	"errors"
	"testing"
)

func TestOutcome(t *testing.T) {
	before, first := Writes{}.Next()
	if before.Outcome(first) != Written || (Writes{}).Outcome(first) != Unwritten {
		t.Fatal("the first write is not distinguished from no write")
	}
	_, lost := before.Next()     // never applied
	after, mine := before.Next() // applied at the same position
	if after.Outcome(lost) != Unwritten || after.Outcome(mine) != Written || after.Last() != mine {
		t.Error("two writes at the same position are not distinguished")
	}
	for range Kept - 1 {
		after, _ = after.Next()
	}
	if after.Outcome(mine) != Written || after.Outcome(lost) != Unwritten {
		t.Error("a write was dropped too early")
	}
	after, _ = after.Next()
	if after.Outcome(mine) != Unknown || after.Outcome(lost) != Unknown {
		t.Error("the outcome of a dropped write is not Unknown")
	}
	again, err := Parse(after.String())
	if err != nil || again.String() != after.String() || again.Outcome(mine) != Unknown {
		t.Errorf("%v became %v: %v", after, again, err)
	}
}

func TestParseRejectsInvalidText(t *testing.T) {
	if writes, err := Parse(""); err != nil || writes.String() != "0" {
		t.Errorf("empty text: %v, %v", writes, err)
	}
	for _, text := range []string{
		"x", "-1", "1", "1,short", "0,AAAAAAAAAAAA", "1,AAAAAAAAAAAA,AAAAAAAAAAAA", "1 AAAAAAAAAAAA",
	} {
		if _, err := Parse(text); !errors.Is(err, ErrText) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
