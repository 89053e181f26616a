package proxy

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm/command"
)

// The limits of the script cache. A script that it has dropped is learned again.
const (
	maxCachedScripts     = 4096
	maxCachedScriptBytes = 32 << 20
)

// script is an entry of the cache.
type script struct {
	source []byte       // nil if a client has only been asked for it
	check  func() error // why coordd would refuse it
	shared *atomic.Bool // it has been queued for coordd's script cache
}

// scriptCache remembers the texts of scripts, which Redis does not return.
type scriptCache struct {
	mu     sync.Mutex
	byHash map[string]script
	bytes  int
}

// learn stores a script's text. One that is too long for coordd is remembered without it.
func (s *scriptCache) learn(source []byte) (hash string, learned script) {
	hash = move.ScriptHash(source)
	s.mu.Lock()
	defer s.mu.Unlock()
	if learned = s.byHash[hash]; learned.check != nil {
		return hash, learned
	}
	if len(source) > command.MaxScriptBytes {
		err := move.CheckScript(source)
		learned.check = func() error { return err }
	} else {
		text := slices.Clone(source)
		learned = script{
			source: text, shared: new(atomic.Bool),
			check: sync.OnceValue(func() error { return move.CheckScript(text) }),
		}
	}
	s.store(hash, learned)
	return hash, learned
}

// lookup returns a script, whose check is nil if it is unknown. If ask is set, first reports that
// no client has been asked for an unknown script before.
func (s *scriptCache) lookup(hash string, ask bool) (found script, first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, known := s.byHash[hash]
	if !known && ask {
		s.store(hash, script{})
	}
	return found, !known && ask
}

func (s *scriptCache) store(hash string, entry script) {
	if s.byHash == nil {
		s.byHash = map[string]script{}
	}
	for old, dropped := range s.byHash {
		if len(s.byHash) < maxCachedScripts && s.bytes < maxCachedScriptBytes {
			break
		}
		s.bytes -= len(dropped.source)
		delete(s.byHash, old)
	}
	s.byHash[hash] = entry
	s.bytes += len(entry.source)
}

func (p *Proxy) learnScript(source []byte) (string, script) {
	hash, learned := p.scripts.learn(source)
	p.observed.resolved(move.UnknownScript, hash)
	return hash, learned
}

func (c *connection) scriptCommand(argv [][]byte) error {
	c.noteScriptLoad(argv)
	return c.pass(argv)
}

func (c *connection) noteScriptLoad(argv [][]byte) {
	if len(argv) == 3 && is(argv, 1, "load") && c.authenticated {
		c.proxy.learnScript(argv[2])
	}
}

// observeScript is observe for a script. It replaces the hash of a known script with its text, so
// that the script runs on either side without being loaded there.
func (c *connection) observeScript(use *usage, argv [][]byte) ([][]byte, error) {
	p := c.proxy
	var hash string
	var known script
	if textCommand := strings.Replace(use.command, "sha", "", 1); textCommand == use.command {
		hash, known = p.learnScript(argv[1])
	} else {
		const hashLength = 40
		if len(argv[1]) != hashLength {
			return argv, nil // both services refuse it
		}
		hash = strings.ToLower(string(argv[1]))
		side, _ := p.gate.state()
		var first bool
		if known, first = p.scripts.lookup(hash, c.tx == nil && side != move.Coordd); first {
			return nil, refusal("NOSCRIPT No matching script. Please use EVAL.")
		}
		if known.source != nil {
			argv = slices.Concat([][]byte{[]byte(textCommand), known.source}, argv[2:])
		}
		if known.check == nil && side != move.Coordd {
			p.found(move.UnknownScript, hash, fmt.Sprintf(
				"the text of script %.40q is unknown; load it with coordd cli SCRIPT LOAD", hash))
			if now, _ := p.scripts.lookup(hash, false); now.check != nil { // another client was quicker
				p.observed.resolved(move.UnknownScript, hash)
			}
		}
	}
	p.observed.count(p.observed.report.Scripts, hash)
	if known.check != nil && use.unsupported == "" {
		if err := known.check(); err != nil {
			use.unsupported = fmt.Sprintf("script %.8s does not run on coordd: %v", hash, err)
			use.command += " " + hash[:8] // a finding of its own
		} else if !known.shared.Swap(true) {
			p.observed.share(known.source)
		}
	}
	return argv, nil
}
