package raftnode

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestLosingLeadershipIsNotLoggedAsError(t *testing.T) {
	var log strings.Builder
	sink := &slogSink{logger: slog.New(slog.NewTextHandler(&log, nil))}
	sink.Accept("raft", hclog.Error, "peer has newer term, stopping replication", "peer", "n2")
	sink.Accept("raft", hclog.Error, "failed to heartbeat to",
		"peer", raft.ServerAddress("127.0.0.1:3"), "error", errors.New("connection refused"))
	lines := strings.Split(log.String(), "\n")
	if !strings.Contains(lines[0], "level=INFO") || !strings.Contains(lines[1], "level=ERROR") {
		t.Errorf("want one line of level INFO and one of level ERROR:\n%s", &log)
	}
}
