//go:build integration && linux

package conformance

import (
	"context"
	"errors"
	"testing"

	"github.com/coordd/coordd/client"
)

func TestOnceMarksAreSharedWithGo(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		app := r.cluster.App
		inGo, err := client.NewLocker(client.Options{
			Endpoints: r.cluster.Endpoints(), TLS: app.TLS, Username: app.User, Password: app.Password,
			DialTimeout: timeout,
		}, client.SessionOptions{TTL: timeout})
		r.must(err)
		defer func() { r.must(inGo.Close(r.Context())) }()
		once := func(tick string, work func() error, options ...client.OnceOption) (string, error) {
			outcome, err := inGo.Once(r.Context(), r.name, tick,
				func(context.Context, uint64) error { return work() }, options...)
			return string(outcome), err
		}
		skips := func(tick, want string) {
			r.Helper()
			got, err := once(tick, func() error { return errors.New("the work has run") })
			if got != want || err != nil {
				r.Fatalf("Once gave %q and the error %v, want %s", got, err, want)
			}
		}
		const first, second = "1 ü€😀", "2 ü€😀"
		l := r.locker()
		h := l.once(r.name, first).entered()
		skips(first, runningElsewhere)
		h.finish()
		skips(first, alreadyDone)

		failure := errors.New("the work has failed")
		for _, result := range []error{failure, nil} {
			_, err := once(second, func() error {
				l.once(r.name, second).skips(runningElsewhere)
				return result
			}, client.MaxWait(timeout))
			if !errors.Is(err, result) {
				r.Fatalf("Once gave the error %v, want %v", err, result)
			}
		}
		l.once(r.name, second).skips(alreadyDone)
	})
}
