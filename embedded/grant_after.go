package embedded

import (
	"cmp"
	"time"

	"github.com/coordd/coordd/internal/options"
)

// maxGrantAfter is the limit of coordd restore too.
const maxGrantAfter = 7 * 24 * time.Hour

// grantAfter is the value of --grant-after. Unlike in Config, 0 means at once, and the default is
// the empty text.
type grantAfter time.Duration

// String implements flag.Value.
func (g *grantAfter) String() string {
	if g == nil || *g == 0 {
		return ""
	}
	return max(time.Duration(*g), 0).String()
}

// Set implements flag.Value.
func (g *grantAfter) Set(text string) error {
	parsed := options.Duration{AtMost: maxGrantAfter}
	if err := parsed.Set(text); err != nil {
		return err
	}
	*g = grantAfter(cmp.Or(parsed.Value, -1))
	return nil
}

// Kind is the placeholder in help.
func (*grantAfter) Kind() string { return "DURATION" }
