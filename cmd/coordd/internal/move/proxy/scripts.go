package proxy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/lua"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The limits of the script cache. A script that it has dropped is learned again.
const (
	maxCachedScripts     = 4096
	maxCachedScriptBytes = 32 << 20
)

// script is an entry of the cache.
type script struct {
	hash     string          // empty for a request that runs no script
	source   []byte          // nil if the text is unknown, or too long for coordd
	analysis *routing.Script // nil if the text is unknown or invalid
	check    func() error    // why coordd would refuse it; nil if the text is unknown
	size     int             // of the text, which also bounds the analysis
	shared   *atomic.Bool    // it has been queued for coordd's script cache
	// globals is lua.CheckGlobals of source. It is nil if source is.
	globals func() error
}

// scriptCache remembers the texts of scripts, which Redis does not return.
type scriptCache struct {
	mu     sync.Mutex
	byHash map[string]script
	bytes  int
}

// learn stores a script's text. One that is too long for coordd is remembered without it.
func (s *scriptCache) learn(source []byte) (learned script, isNew bool) {
	if learned = s.lookup(move.ScriptHash(source)); learned.check != nil {
		return learned, false
	}
	learned.analysis, learned.size = routing.Analyze(source), len(source)
	if len(source) > command.MaxScriptBytes {
		err := move.CheckScript(source)
		learned.check = func() error { return err }
	} else {
		text := slices.Clone(source)
		learned.source, learned.shared = text, new(atomic.Bool)
		learned.check = sync.OnceValue(func() error { return move.CheckScript(text) })
		learned.globals = sync.OnceValue(func() error { return lua.CheckGlobals(text) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store(learned.hash, learned)
	return learned, true
}

func (s *scriptCache) lookup(hash string) script {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byHash[hash]
	found.hash = hash
	return found
}

// askOnce reports whether no client has been asked for an unknown script before.
func (s *scriptCache) askOnce(hash string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.byHash[hash]
	if !known {
		s.store(hash, script{})
	}
	return !known
}

func (s *scriptCache) store(hash string, entry script) {
	if s.byHash == nil {
		s.byHash = map[string]script{}
	}
	for old, dropped := range s.byHash {
		if len(s.byHash) < maxCachedScripts && s.bytes < maxCachedScriptBytes {
			break
		}
		s.bytes -= dropped.size
		delete(s.byHash, old)
	}
	s.bytes += entry.size - s.byHash[hash].size
	s.byHash[hash] = entry
}

func (p *Proxy) learnScript(source []byte) script {
	learned, isNew := p.scripts.learn(source)
	if isNew {
		// The script has run on moved names unchecked, and may not run again before a switch.
		if p.observed.resolved(move.UnknownScript, learned.hash) {
			p.report(p.checkScript(learned))
		}
		p.observed.resolved(move.UnreadScript, learned.hash)
		// Behind a load balancer, the next renewal may reach a proxy that has only the hash.
		if routing.RenewalOf(learned.hash, learned.analysis) != (routing.Renewal{}) &&
			learned.check() == nil && !learned.shared.Swap(true) {
			p.observed.share(learned.source)
		}
	}
	return learned
}

// scriptOf returns the script that a request runs.
func (c *connection) scriptOf(argv [][]byte) script {
	const hashLength = 40
	switch {
	case len(argv) < 3 || !c.authenticated || c.proxy.RedisOnly:
	case is(argv, 0, "eval") || is(argv, 0, "eval_ro"):
		return c.proxy.learnScript(argv[1])
	case (is(argv, 0, "evalsha") || is(argv, 0, "evalsha_ro")) && len(argv[1]) == hashLength:
		return c.proxy.scripts.lookup(strings.ToLower(string(argv[1])))
	}
	return script{}
}

// withText replaces the hash of a known script with its text, so that the script runs on either
// side without being loaded there.
func (s script) withText(argv [][]byte) [][]byte {
	suffix, byHash := strings.CutPrefix(strings.ToLower(string(argv[0])), "evalsha")
	if !byHash || s.source == nil {
		return argv
	}
	return slices.Concat([][]byte{[]byte("eval" + suffix), s.source}, argv[2:])
}

func (c *connection) scriptCommand(argv [][]byte) error {
	c.noteScriptLoad(argv)
	if !is(argv, 1, "exists") || c.proxy.RedisOnly {
		return c.pass(argv)
	}
	// A script that only Redis has would fail on moved names, so the client must load it again.
	known := make([]bool, len(argv)-2)
	for i, hash := range argv[2:] {
		known[i] = c.proxy.scripts.lookup(strings.ToLower(string(hash))).check != nil
	}
	standIn := c.redis.standIn && c.authenticated
	c.proxy.metrics.other.Inc()
	return c.send(c.redis, argv, expectation{stateless: true, edit: func(reply []byte) []byte {
		inRedis := bytes.Fields(reply)[1:]
		if !standIn && (reply[0] != '*' || len(inRedis) != len(known)) {
			return reply
		}
		edited := wire.AppendArrayHeader(nil, len(known))
		for i, has := range known {
			edited = wire.AppendBoolean(edited, wire.RESP2, has && (standIn || string(inRedis[i]) == ":1"))
		}
		return edited
	}})
}

func (c *connection) noteScriptLoad(argv [][]byte) {
	if len(argv) == 3 && is(argv, 1, "load") && c.authenticated {
		c.proxy.learnScript(argv[2])
	}
}

// argvFor returns a request as a service gets it. A Redis user may have EVALSHA without EVAL.
func (c *connection) argvFor(to *upstream, r *request) [][]byte {
	if r.script.source == nil ||
		to.node == nil && !c.mayRun(strings.Replace(strings.ToLower(string(r.argv[0])), "sha", "", 1)) {
		return r.argv
	}
	return r.script.withText(r.argv)
}

// observeScript is the part of observe for a script.
func (c *connection) observeScript(r *request, inRedis bool) error {
	p, s := c.proxy, r.script
	if s.check == nil {
		// The text may show that the request is acceptable, so ask for it instead of refusing.
		refused := !inRedis && (r.Unsupported != nil || r.denied != "")
		if c.tx == nil && (refused || inRedis && p.scripts.askOnce(s.hash)) {
			return refusal("NOSCRIPT No matching script. Please use EVAL.")
		}
	}
	p.observed.count(p.observed.report.Scripts, s.hash)
	if s.check != nil || r.Unsupported != nil || c.awaitsTake(r.Route) {
		problem := p.checkScript(s)
		if r.Unsupported == nil {
			r.Unsupported = problem
		} else {
			p.report(problem)
		}
	}
	return nil
}

// checkScript returns why a script does not run on coordd. It reports one whose text is unknown.
func (p *Proxy) checkScript(s script) *routing.Problem {
	if s.check == nil {
		p.noteMissingText(move.UnknownScript, s.hash, fmt.Sprintf(
			"the text of script %.40q is unknown; send SCRIPT FLUSH to Redis, or load the "+
				"script through a proxy", s.hash))
		return nil
	}
	if err := s.check(); err != nil {
		return &routing.Problem{
			Subject: "script " + s.hash[:8],
			Text:    fmt.Sprintf("script %.8s does not run on coordd: %v", s.hash, err),
		}
	}
	if !s.shared.Swap(true) {
		p.observed.share(s.source)
	}
	p.reportGlobals(s)
	return nil
}

// reportGlobals records the globals of a script that could fail on coordd. They are no reason to
// refuse a request, because its run may not reach them.
func (p *Proxy) reportGlobals(s script) {
	if err := s.globals(); err != nil {
		p.found(move.Unsupported, "global in script "+s.hash[:8],
			fmt.Sprintf("script %.8s can fail on coordd: %v", s.hash, err))
	}
}

// noteUnreadScript records a script that declares no moved name, but could compute one.
func (p *Proxy) noteUnreadScript(hash string) {
	if record := p.table.Load().Record; record.Side != move.Coordd || len(record.Pending) > 0 {
		p.noteMissingText(move.UnreadScript, hash, "scripts on other keys were seen only by their "+
			"hashes; send SCRIPT FLUSH to Redis, so that they are checked for moved names")
	}
}

func (p *Proxy) noteMissingText(kind move.FindingKind, hash, text string) {
	p.found(kind, hash, text)
	if p.scripts.lookup(hash).check != nil { // another client has sent it meanwhile
		p.observed.resolved(kind, hash)
	}
}
