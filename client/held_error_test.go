package client

import "testing"

func TestHeldErrorNamesTheHoldersClient(t *testing.T) {
	for want, held := range map[string]HeldError{
		` (client "reporter", token 7)`: {Client: "reporter", Token: 7},
		` (client "two\nlines")`:        {Client: "two\nlines"},
		` (token 7)`:                    {Client: "cron", Owner: "cron", Token: 7},
		``:                              {},
	} {
		held.Name, held.Holder = "job", "session 1-0"
		want = `lock "job" is held by session 1-0` + want + "; 0 waiting"
		if got := held.Error(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
