package sdk

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/relay"
)

// sampleTimeout only ends a test that hangs.
const sampleTimeout = 3 * time.Minute

// sample is an installed program of examples/services.
type sample struct {
	*deployment
	dir     string
	command []string
}

// instance is a running sample, which reaches the database through a relay.
type instance struct{ *process.Process }

// start runs the sample. If stopAt is not nil, its statement waits for a call of pause.
func (s sample) start(t *testing.T, stopAt *statement, arguments ...any) *instance {
	t.Helper()
	link, err := relay.New(s.databaseAddress)
	check(t, err)
	t.Cleanup(link.Close)
	if stopAt != nil {
		link.Intercept(stopAt.intercept)
		t.Cleanup(stopAt.pass)
	}
	spec := process.Spec{
		Path: s.command[0], Args: slices.Clone(s.command[1:]), Dir: s.dir,
		Env: databaseEnv(link.Address),
	}
	for _, argument := range arguments {
		spec.Args = append(spec.Args, fmt.Sprint(argument))
	}
	return &instance{s.deployment.start(t, spec)}
}

// statement keeps the first statement that contains a text from the database.
type statement struct {
	intercept func(data []byte)
	reached   chan struct{}
	pass      func()
}

// statementWith takes a text in lower case.
func statementWith(text string) *statement {
	s, passed := &statement{reached: make(chan struct{})}, make(chan struct{})
	s.pass = sync.OnceFunc(func() { close(passed) })
	reach := sync.OnceFunc(func() { close(s.reached) })
	s.intercept = func(data []byte) {
		if bytes.Contains(bytes.ToLower(data), []byte(text)) {
			reach()
			<-passed
		}
	}
	return s
}

// pause suspends the instance at a statement, calls meanwhile, and lets both continue.
func (i *instance) pause(t *testing.T, at *statement, meanwhile func()) {
	t.Helper()
	select {
	case <-at.reached:
	case <-i.Exited():
		t.Fatal("the program exited before the statement")
	case <-time.After(sampleTimeout):
		t.Fatal("the program did not send the statement")
	}
	check(t, i.Suspend())
	meanwhile()
	at.pass()
	check(t, i.Resume())
}

func (i *instance) output() string {
	text, _ := os.ReadFile(i.LogPath) // it exists from the start
	return string(text)
}

// expectExit waits for the end of the instance, which must have printed a text.
func (i *instance) expectExit(t *testing.T, success bool, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), sampleTimeout)
	defer cancel()
	err := i.Wait(ctx)
	check(t, ctx.Err())
	if (err == nil) != success || !strings.Contains(i.output(), text) {
		t.Fatalf("the program ended with %v; want success %v, and the output %q", err, success, text)
	}
}

func (i *instance) awaitOutput(t *testing.T, text string) {
	t.Helper()
	await(t, "the output "+text, func() bool { return strings.Contains(i.output(), text) })
}

func await(t *testing.T, what string, happened func() bool) {
	t.Helper()
	if !testkit.Holds(t.Context(), sampleTimeout, happened) {
		t.Fatal("waited in vain for", what)
	}
}

// value returns the only value of a query's result.
func (d *deployment) value(t *testing.T, query string, arguments ...any) (value string) {
	t.Helper()
	check(t, d.database.QueryRow(query, arguments...).Scan(&value))
	return value
}

// stale is the guard's refusal for a lock.
func stale(name string) string { return `of lock "` + name + `" is stale` }
