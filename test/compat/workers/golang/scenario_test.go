package main

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// slowLibrary is a library and its server, with one held lock.
type slowLibrary struct {
	lockClient
	heldLock

	// replyDelay passes between an extension and the return of Extend.
	replyDelay time.Duration
	// writeDelay passes between the call of Extend and its effect.
	writeDelay time.Duration

	acquired, extended time.Time
}

func (l *slowLibrary) Extend(context.Context) error {
	l.extended = time.Now().Add(l.writeDelay)
	time.Sleep(l.replyDelay)
	return nil
}

func (l *slowLibrary) Do(_ context.Context, args ...any) (any, error) {
	expiry := l.acquired.Add(scenarioTTL)
	if !l.extended.IsZero() && !time.Now().Before(l.extended) {
		expiry = l.extended.Add(scenarioTTL)
	}
	switch args[0] {
	case "PTTL":
		return time.Until(expiry).Milliseconds(), nil
	case "PEXPIRETIME":
		return expiry.UnixMilli(), nil
	}
	return nil, fmt.Errorf("unknown command %v", args[0])
}

func TestExtendStep(t *testing.T) {
	const never = time.Hour
	for _, test := range []struct {
		name    string
		library slowLibrary
		passes  bool
	}{
		{"prompt", slowLibrary{}, true},
		{"reply after 34 ms", slowLibrary{replyDelay: 34 * time.Millisecond}, true},
		{"reply after 340 ms", slowLibrary{replyDelay: 340 * time.Millisecond}, true},
		{"reply after 3.4 s", slowLibrary{replyDelay: 3400 * time.Millisecond}, true},
		{"no effect", slowLibrary{writeDelay: never}, false},
		{"effect after the reply", slowLibrary{writeDelay: time.Millisecond}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				library := &test.library
				library.acquired = time.Now()
				s := scenario{first: library, held: library}
				if detail, err := s.extend(t.Context()); (err == nil) != test.passes {
					t.Errorf("extend() = %q, %v; want success: %v", detail, err, test.passes)
				}
			})
		})
	}
}
