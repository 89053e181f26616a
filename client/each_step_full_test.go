//go:build integration

package client_test

import "testing"

// TestEveryStepFailsInEveryWay is TestEachStepFails with all single faults at every step.
func TestEveryStepFailsInEveryWay(t *testing.T) {
	testEachStep(t, stepSize{everyFault: true, laterSteps: 1, laterFaults: refusals[:1], copies: 30})
}
