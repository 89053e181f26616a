//go:build integration

package main

import (
	"sync"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/coordd/coordd/internal/testkit/relay"
)

// relays holds the one relay of each running script.
var relays sync.Map

// startRelay is the script command `relay VARIABLE TARGET`. It sets the variable to the address of
// a new relay to TARGET.
func startRelay(ts *testscript.TestScript, _ bool, arguments []string) {
	r, err := relay.New(arguments[1])
	ts.Check(err)
	relays.Store(ts, r)
	ts.Defer(r.Close)
	ts.Setenv(arguments[0], r.Address)
}

func relayOf(ts *testscript.TestScript) *relay.Relay {
	r, found := relays.Load(ts)
	if !found {
		ts.Fatalf("the script has no relay")
	}
	return r.(*relay.Relay)
}

// cutRelay is the script command `cut`. The relay goes silent, like a network that drops packets.
func cutRelay(ts *testscript.TestScript, _ bool, _ []string) {
	r := relayOf(ts)
	r.Hold(relay.ToServer)
	r.Hold(relay.ToClient)
}

// mendRelay is the script command `mend`. It closes the old connections and serves new ones.
func mendRelay(ts *testscript.TestScript, _ bool, _ []string) {
	r := relayOf(ts)
	r.Cut()
	r.Pass(relay.ToServer)
	r.Pass(relay.ToClient)
	r.Mend()
}
