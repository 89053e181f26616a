package localcluster

import (
	"net"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/process"
)

func TestStartServerWaitsForEveryAddress(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	open := listener.Addr().String()
	closed, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	group := process.NewGroup(t.TempDir())
	defer group.Close(0)

	// The test listens in place of the process, whose exit ends the wait for a closed port.
	spec := process.Spec{Name: "server", Path: "/bin/sh", Args: []string{"-c", "exit"}}
	if _, err := StartServer(t.Context(), group, spec, open, open); err != nil {
		t.Errorf("both ports are open: %v", err)
	}
	_, err = StartServer(t.Context(), group, spec, open, closed)
	if err == nil || !strings.Contains(err.Error(), "has exited") {
		t.Errorf("the second port is closed: got %v, want the exit of the process", err)
	}
}
