package embedded

import (
	"errors"
	"strconv"
	"time"

	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/tokenscale"
)

// startsAtClock reports whether the tokens of a new cluster start at the clock.
func (c *Config) startsAtClock() bool {
	return c.TokensFromClock || !c.SmallTokens && c.TokenFloor == 0
}

// checkClock rejects a clock at which this node could not create its cluster.
func (c *Config) checkClock(now time.Time) error {
	if c.BootstrapExpect == 0 || !c.startsAtClock() || !isUnused(c.DataDir) {
		return nil
	}
	if err := tokenscale.CheckClock(now); err != nil {
		return options.Configf("the tokens of a new cluster start at the clock, but %v; set this "+
			"machine's clock, or set tokens-from-clock = false", err)
	}
	return nil
}

// clockTokens is the value of --tokens-from-clock. It is true, false or unset, because the default
// depends on --token-floor.
type clockTokens struct{ config *Config }

// String implements flag.Value.
func (t clockTokens) String() string {
	if t.config == nil || !t.config.TokensFromClock && !t.config.SmallTokens {
		return ""
	}
	return strconv.FormatBool(t.config.TokensFromClock)
}

// Set implements flag.Value.
func (t clockTokens) Set(text string) error {
	on, err := strconv.ParseBool(text)
	if err != nil {
		return errors.New("must be true or false")
	}
	t.config.TokensFromClock, t.config.SmallTokens = on, !on
	return nil
}

// IsBoolFlag lets the flag stand without a value.
func (clockTokens) IsBoolFlag() bool { return true }
