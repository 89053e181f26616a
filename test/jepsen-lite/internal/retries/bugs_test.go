//go:build integration

package retries

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/internal/testkit/checkout"
)

func TestEveryBugCanBePlanted(t *testing.T) {
	repository := checkout.Root(t.Context())
	combination, err := CombineBugs(repository, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, bug := range Bugs {
		if !combination.Has[bug.Name] {
			t.Errorf("the build lacks %s", bug.Name)
		}
	}
	if err := combination.Check(repository); err != nil {
		t.Error(err)
	}
}

func TestBugMustHarmEachOfItsKinds(t *testing.T) {
	got := Bug{Kinds: []string{"http-owner", "http-number"}}.ListUnharmedKinds(Results{
		{Kind: "http-owner-granted", Violation: "lost"},
		{Kind: "http-number-granted"},
		{Kind: "redis-string", Violation: "lost"},
	})
	if want := []string{"http-number"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
