package dependencies

import (
	"context"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// The dependencies that are not files.
const (
	stdout  = "stdout"
	stderr  = "stderr"
	lookups = "lookups"
)

func isStream(dependency string) bool { return dependency == stdout || dependency == stderr }

func isFile(dependency string) bool { return !isStream(dependency) && dependency != lookups }

// serial matches the numbered part of the name of a log segment or a snapshot.
var serial = regexp.MustCompile(`\b[0-9]+(-[0-9a-f]+)+\b`)

// fileDependency names a file of a process with the given folder. Files that differ only in their
// numbers are one dependency, and so are a file and its temporary version.
func fileDependency(folder, path string) string {
	path = strings.TrimSuffix(path, " (deleted)")
	if relative, err := filepath.Rel(folder, path); err == nil && filepath.IsLocal(relative) {
		path = relative
	}
	return serial.ReplaceAllString(strings.ReplaceAll(path, ".tmp", ""), "*")
}

// mode is what happens to a dependency.
type mode string

const (
	hang mode = "hang"
	fail mode = "fail"
)

// fault affects one dependency of some processes until it is repaired.
type fault struct {
	dependency string
	mode       mode
	// hit ends when a process first meets the fault, and repaired ends with the fault.
	hit, repaired   context.Context
	noteHit, repair context.CancelFunc
}

func newFault(dependency string, mode mode) *fault {
	f := &fault{dependency: dependency, mode: mode}
	f.hit, f.noteHit = context.WithCancel(context.Background())
	f.repaired, f.repair = context.WithCancel(context.Background())
	return f
}

// gate sees each use of a dependency by one node or client, across its restarts.
type gate struct {
	mu    sync.Mutex
	used  map[string]bool
	fault *fault
}

// use records a use, and returns the fault that it meets, or nil.
func (g *gate) use(dependency string) *fault {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.used == nil {
		g.used = map[string]bool{}
	}
	g.used[dependency] = true
	if f := g.fault; f == nil || f.dependency != dependency || f.repaired.Err() != nil {
		return nil
	}
	g.fault.noteHit()
	return g.fault
}

func (g *gate) inject(f *fault) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.fault = f
}

// takeUsed returns the dependencies that were used since the last call.
func (g *gate) takeUsed() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer clear(g.used)
	return slices.Sorted(maps.Keys(g.used))
}
