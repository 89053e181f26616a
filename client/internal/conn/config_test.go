package conn

import (
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// testConfig returns a Config for nodes that refuse nothing.
func testConfig(endpoints ...string) Config {
	never, noError := func(wire.Value) bool { return false }, func(error) bool { return false }
	return Config{
		Endpoints: endpoints, DialTimeout: time.Second, LeavingCluster: func() {},
		Refusals: Refusals{
			Error: wire.Value.Err, CannotServe: never, IsLoggedOut: never,
			IsTemporary: noError, IsFinal: noError,
		},
	}
}
