package assess

import (
	_ "embed"
	"maps"
	"slices"
	"strings"
	"sync"
)

// recordedScripts has a line "HASH LIBRARY" for each script that a tested library runs on coordd.
// "go run -C test/compat . assess --record" adds to it.
//
//go:embed scripts.txt
var recordedScripts string

var librariesByScript = sync.OnceValue(func() map[string][]string {
	libraries := map[string][]string{}
	for line := range strings.Lines(recordedScripts) {
		if hash, library, found := strings.Cut(strings.TrimSpace(line), " "); found {
			libraries[hash] = append(libraries[hash], library)
		}
	}
	return libraries
})

// librariesOf returns the libraries that have a script. Several share the usual unlock script.
func librariesOf(hash string) []string { return librariesByScript()[hash] }

func (g *group) noteScript(hash string) {
	libraries := librariesOf(hash)
	if g.scripts[hash] || libraries == nil {
		return
	}
	g.scripts[hash], g.locked = true, true
	for _, library := range libraries {
		g.libraries[library]++
	}
}

// library names the libraries that explain the group's scripts. One whose scripts are all among
// those of another, which has more, is left out.
func (g *group) library() string {
	likely := map[string]bool{}
	for hash := range g.scripts {
		best := 0
		for _, library := range librariesOf(hash) {
			best = max(best, g.libraries[library])
		}
		for _, library := range librariesOf(hash) {
			if g.libraries[library] == best {
				likely[library] = true
			}
		}
	}
	if g.redisson {
		likely["Redisson"] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(likely)), ", ")
}
