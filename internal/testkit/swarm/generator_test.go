package swarm

import (
	"reflect"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/redissyntax"
)

func fixedTime() int64 { return 1_000_000 }

func TestEveryCommandAndOptionIsGeneratedAndParses(t *testing.T) {
	parsed := map[[2]string]bool{}
	for seed := range uint64(400) {
		g := New(Config{Seed: seed, Now: fixedTime})
		g.large, g.long = 0, 0
		for _, f := range g.forms {
			g.room = pipelineBytes
			words := g.command(f)
			argv := make([][]byte, len(words))
			for i, word := range words {
				argv[i] = []byte(word)
			}
			if _, _, ok := redissyntax.Parse(0, argv); ok {
				for _, word := range words {
					parsed[[2]string{f.name, word}] = true
				}
			}
		}
	}
	for _, command := range redissyntax.Commands() {
		if name := strings.ToUpper(command.Name); !parsed[[2]string{name, name}] {
			t.Errorf("no valid %s is generated; add it to syntax.txt", name)
		}
	}
	var check func(name string, terms []term)
	check = func(name string, terms []term) {
		for _, each := range terms {
			if first := each.word[0]; first >= 'A' && first <= 'Z' && !parsed[[2]string{name, each.word}] {
				t.Errorf("no valid %s has the option %s", name, each.word)
			}
			for _, alternative := range each.alternatives {
				check(name, alternative)
			}
		}
	}
	for _, f := range forms {
		if !f.serverOnly {
			check(f.name, f.arguments)
		}
	}
}

func TestSeedDeterminesRequests(t *testing.T) {
	for seed := range uint64(20) {
		config := Config{Seed: seed, Server: true, Now: fixedTime}
		one, other := New(config), New(config)
		for range 10 {
			if !reflect.DeepEqual(one.Next(), other.Next()) {
				t.Fatalf("seed %d generates different requests", seed)
			}
		}
	}
}
