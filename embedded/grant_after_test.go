package embedded

import (
	"flag"
	"io"
	"testing"
	"time"
)

func TestGrantAfterFlag(t *testing.T) {
	for _, c := range []struct {
		text, shown string
		want        time.Duration
	}{{"0s", "0s", -1}, {"90s", "1m30s", 90 * time.Second}, {"-1s", "", 0}, {"soon", "", 0}} {
		var config Config
		var set flag.FlagSet
		set.SetOutput(io.Discard)
		config.AddNamedFlags(&set, "grant-after")
		err := set.Parse([]string{"--grant-after", c.text})
		got, shown := config.nodeConfig().GrantAfter, config.settings()["grant-after"]
		if (err == nil) != (c.want != 0) || got != c.want || shown != c.shown {
			t.Errorf("%s: got %s, shown as %q, and %v", c.text, got, shown, err)
		}
	}
}
