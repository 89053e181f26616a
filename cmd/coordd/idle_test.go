package main

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleEndsOnlyAtASignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, signal := context.WithCancel(t.Context())
		defer signal()
		code := make(chan int, 1)
		go func() {
			code <- run(ctx, []string{"idle"}, nil, io.Discard, io.Discard,
				func(string) string { return "" })
		}()
		select {
		case got := <-code:
			t.Fatalf("it has exited with %d before the signal", got)
		case <-time.After(10 * 365 * 24 * time.Hour):
		}
		signal()
		if got := <-code; got != 0 {
			t.Errorf("it has exited with %d", got)
		}
	})
}
