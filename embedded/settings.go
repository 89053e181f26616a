package embedded

import (
	"flag"
	"strconv"
)

// settings returns the values of the flags for a bug report. Of passwords and keys, it gives only
// their number.
func (c *Config) settings() map[string]string {
	set, copied := new(flag.FlagSet), *c
	copied.declare(&declarer{set: set})
	settings := make(map[string]string)
	set.VisitAll(func(f *flag.Flag) {
		if value, ok := f.Value.(interface{ Secret() bool }); !ok || !value.Secret() {
			settings[f.Name] = f.Value.String()
		}
	})
	for name, count := range map[string]int{
		"user": len(c.Users), "operator": len(c.Operators), "gossip-key": len(c.GossipKeys),
	} {
		settings[name] = "(" + strconv.Itoa(count) + " hidden)"
	}
	return settings
}
