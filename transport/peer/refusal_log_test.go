package peer

import (
	"strconv"
	"testing"
	"time"
)

func TestRefusalIsLoggedOncePerInterval(t *testing.T) {
	var log refusalLog
	now := time.Now()
	if !log.admit(now, "a") || !log.admit(now, "b") {
		t.Error("a new reason is not logged")
	}
	if log.admit(now.Add(refusalLogInterval-1), "a") {
		t.Error("a reason is logged twice in one interval")
	}
	for i := range 2 * maxLoggedRefusals {
		log.admit(now, strconv.Itoa(i))
	}
	if len(log.logged) != maxLoggedRefusals {
		t.Errorf("%d reasons are kept, want %d", len(log.logged), maxLoggedRefusals)
	}
	if !log.admit(now.Add(refusalLogInterval), "a") {
		t.Error("a reason is not logged again in the next interval")
	}
}
