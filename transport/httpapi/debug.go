package httpapi

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi/internal/rest"
)

const (
	cpuProfilePath        = "/debug/pprof/profile"
	defaultProfileSeconds = 5
	maxProfileSeconds     = 60
)

// cpuProfiler has an element while a CPU profile is recorded. A process can record only one at a
// time, and it may run several nodes.
var cpuProfiler = make(chan struct{}, 1)

// handleDebug adds the routes that coordd debug reads. Only the users of Native can be operators.
// The routes do not ask for the node's status, so they also work while the node hangs.
//
// Package net/http/pprof is not used, because importing it publishes the command line, which may
// contain passwords, on the default mux of every program that embeds a node.
func (d *door) handleDebug(mux *http.ServeMux) {
	if d.config.Settings == nil || d.config.Native == nil {
		return
	}
	for path, handler := range map[string]http.HandlerFunc{
		"/debug/settings": func(w http.ResponseWriter, _ *http.Request) {
			writeJSON(w, http.StatusOK, d.config.Settings)
		},
		"/debug/stacks":          serveStacks,
		"/debug/pprof/goroutine": serveProfile("goroutine"),
		"/debug/pprof/heap":      serveProfile("heap"),
		cpuProfilePath:           serveCPUProfile,
	} {
		mux.Handle("GET "+path, d.authorized(d.operatorsOnly(handler)))
	}
}

func (d *door) operatorsOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user := d.account(r); user == nil || !user.Operator || !user.UsesAll() || !user.Runs("info") {
			rest.WriteProblem(w, transport.OutcomeOf(command.CodeNoPermission),
				"this path is for operators who may use all names and run INFO")
			return
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// stackArguments matches the arguments of a call in a stack trace. They are raw words of memory,
// which may be part of a key or of a password's hash.
var stackArguments = regexp.MustCompile(`(?m)\([^()\n]*0x[^()\n]*\)$`)

// serveStacks writes the stack of each goroutine, with the time for which it has been blocked.
func serveStacks(w http.ResponseWriter, _ *http.Request) {
	var stacks bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2) // a buffer does not fail
	writeText(w, http.StatusOK, stackArguments.ReplaceAllString(stacks.String(), "(...)"))
}

func serveProfile(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		_ = pprof.Lookup(name).WriteTo(w, 0) // it fails only if the client has gone
	}
}

func serveCPUProfile(w http.ResponseWriter, r *http.Request) {
	seconds, err := defaultProfileSeconds, error(nil)
	if text := r.URL.Query().Get("seconds"); text != "" {
		seconds, err = strconv.Atoi(text)
	}
	if err != nil || seconds < 1 || seconds > maxProfileSeconds {
		rest.WriteProblem(w, transport.OutcomeOf(command.CodeGeneric),
			fmt.Sprintf("seconds must be a number from 1 to %d", maxProfileSeconds))
		return
	}
	// The deadline is set again below. A program's own server may not support deadlines.
	controller := http.NewResponseController(w)
	_ = controller.SetWriteDeadline(time.Time{})
	profile, err := recordCPU(r, time.Duration(seconds)*time.Second)
	_ = controller.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err != nil {
		rest.WriteProblem(w, transport.OutcomeOf(command.CodeBusy), err.Error())
		return
	}
	_, _ = w.Write(profile)
}

// recordCPU waits for the profiler and records a profile, unless the request ends.
func recordCPU(r *http.Request, duration time.Duration) ([]byte, error) {
	ctx := r.Context()
	select {
	case cpuProfiler <- struct{}{}:
		defer func() { <-cpuProfiler }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var profile bytes.Buffer
	if err := pprof.StartCPUProfile(&profile); err != nil {
		return nil, err
	}
	select {
	case <-time.After(duration):
	case <-ctx.Done():
	}
	pprof.StopCPUProfile()
	return profile.Bytes(), ctx.Err()
}
