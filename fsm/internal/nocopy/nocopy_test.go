package nocopy

import (
	"fmt"
	"runtime"
	"testing"
)

type pair struct{ first, second string }

func (p pair) String() string { return p.first + p.second }

// This test fails if a Go release changes the layout of interface values.
func TestInterfaceBehavesLikeAConversion(t *testing.T) {
	values := []pair{{}, {"a", fmt.Sprint(1)}}
	model := fmt.Stringer(pair{})
	got := Interface(model, &values[1])
	runtime.GC()
	if want := (pair{"a", "1"}); got != want || got.(pair) != want || got.String() != "a1" {
		t.Errorf("got %#v, want %#v", got, want)
	}
	if model != (pair{}) {
		t.Errorf("the model changed to %#v", model)
	}
}

func TestString(t *testing.T) {
	if got := String([]byte("text")[1:3]) + String(nil); got != "ex" {
		t.Errorf("got %q", got)
	}
}
