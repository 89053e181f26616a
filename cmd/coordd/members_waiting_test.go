package main

import (
	"testing"

	"github.com/coordd/coordd/transport"
)

func TestWaitingNodeAtAMembersAddressReplacesIt(t *testing.T) {
	members := []transport.Member{{NodeID: "old", PeerAddress: "db1:7580"}}
	for address, want := range map[string]string{
		"db1:7580": "a node waits to replace a member: coordd members remove old, then " +
			"coordd members add new db1:7580\n",
		"db2:7580": "a node waits to be added: coordd members add new db2:7580\n",
	} {
		if got := waitingNode(members, "new", address); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
