package raftnode

import (
	"testing"

	"github.com/coordd/coordd/raftnode/internal/frame"
	"github.com/coordd/coordd/raftnode/internal/request"
)

func TestMessageClassesDoNotHideForwardedRequests(t *testing.T) {
	for class := range messageHandlers {
		switch request.Class(byte(class) &^ frame.AcceptsParts) {
		case request.Commands, request.Keepalives, request.Reads:
			t.Errorf("class %d is that of a forwarded request", class)
		}
	}
}
