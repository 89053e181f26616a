package raftnode

import (
	"testing"

	"github.com/coordd/coordd/transport"
)

func TestLocationOutlivesGossip(t *testing.T) {
	var l locations
	alive := transport.Member{NodeID: "n1", Host: "db1", Zone: "a", RedisAddress: "10.0.0.1:7379"}
	l.remember(&alive)
	forgotten, other := transport.Member{NodeID: "n1"}, transport.Member{NodeID: "n2"}
	l.remember(&forgotten)
	l.remember(&other)
	if forgotten != alive || other.Host != "" {
		t.Errorf("got %+v and %+v", forgotten, other)
	}
}
