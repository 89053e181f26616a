//go:build integration

package raftnode_test

import (
	"testing"

	"github.com/coordd/coordd/raftnode/clustertest"
)

// Only real time can show that large replies do not delay heartbeats enough to cause an election.
func TestPipelinesWithLargeAnswersInRealTime(t *testing.T) {
	c := clustertest.Start(t, clustertest.Options{})
	testLargeAnswers(t, func(t *testing.T, test clusterTest) { test(t, c) })
}
