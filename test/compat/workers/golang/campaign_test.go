package main

import (
	"context"
	"testing"
)

type clientWithTraits struct {
	lockClient
	traits []trait
}

func (c clientWithTraits) Traits() []trait { return c.traits }

type lostLock struct{ heldLock }

func (lostLock) Extend(context.Context) error { return errNotOwned }

func TestFailedExtendEndsTheHoldOnlyIfTheLibraryReleases(t *testing.T) {
	for one, want := range map[trait]bool{releasing: true, silent: false} {
		c := campaign{client: clientWithTraits{traits: []trait{one}}}
		var held line
		c.extend(t.Context(), lostLock{}, &held)
		if ended := held.UntilUS != 0; ended != want {
			t.Errorf("%s: the hold ended: %v, want %v", one, ended, want)
		}
	}
}
