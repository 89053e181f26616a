// Package jobrun describes one run of a scheduled job, for the Go client and for coordd lock.
package jobrun

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The limits of a run, which are the same in all clients.
const (
	MinKeep   = 500 * time.Millisecond
	MaxKeep   = 400 * 24 * time.Hour
	MinPeriod = time.Second
	MaxPeriod = 400 * 24 * time.Hour

	separator    = "#once:"
	maxMarkBytes = 4096
)

// ErrDone is wrapped by the error of an acquire whose run has succeeded before.
var ErrDone = errors.New("the run is already done")

// Run identifies a run by either a tick or a period.
type Run struct {
	Tick   string
	Period time.Duration
	// Keep is how long the mark lasts. With 0, the cluster chooses.
	Keep time.Duration
	// Age is the time that has passed since the call began. Only a period uses it.
	Age time.Duration
}

// CheckTick returns an error unless tick can name a run of the job.
func CheckTick(job, tick string) error {
	switch size := len(job) + len(separator) + len(tick); {
	case tick == "":
		return errors.New("the tick must not be empty")
	case strings.Contains(tick, separator):
		return fmt.Errorf("the tick must not contain %q", separator)
	case size > maxMarkBytes:
		return fmt.Errorf("the name and the tick make a mark of %d bytes, and the limit is %d",
			size, maxMarkBytes)
	}
	return nil
}

// Words returns the options that name the run in LOCK.ACQUIRE and JOB.DONE.
func (r Run) Words() []string {
	words := []string{"TICK", r.Tick}
	if r.Period != 0 {
		words = []string{"PERIOD", strconv.FormatInt(r.Period.Milliseconds(), 10)}
	}
	if r.Keep != 0 {
		words = append(words, "KEEP", strconv.FormatInt(r.Keep.Milliseconds(), 10))
	}
	return words
}
