package lua

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/script"
)

// serverGlobal is Valkey's name for the global redis.
const serverGlobal = "server"

// globals resolves the global names of one script, and records how the script uses them.
type globals struct {
	hasServer bool // whether server is another name for redis, or an unknown global
	// failures has the uses that raise an error when a run reaches them. It is a set, because a
	// script may be compiled twice, and nil if they are not recorded.
	failures map[failure]bool
}

// failure is the use of a global that coordd lacks, or an assignment to a global.
type failure struct {
	line int
	text string
}

// maxListedFailures limits the length of the error of CheckGlobals.
const maxListedFailures = 10

// resolve returns the global that a name stands for. The name must not be that of a local.
func (g *globals) resolve(name string) string {
	if name != serverGlobal || !g.hasServer {
		return name
	}
	return "redis"
}

func (g *globals) fail(line int, format string, arguments ...any) {
	if g.failures != nil {
		g.failures[failure{max(line, 1), fmt.Sprintf(format, arguments...)}] = true
	}
}

// err lists the failures. Their number comes first, because callers may shorten the text.
func (g *globals) err() error {
	sorted := slices.SortedFunc(maps.Keys(g.failures), func(a, b failure) int {
		return cmp.Or(a.line-b.line, strings.Compare(a.text, b.text))
	})
	var texts []string
	for _, f := range sorted[:min(len(sorted), maxListedFailures)] {
		texts = append(texts, fmt.Sprintf("line %d: %s", f.line, f.text))
	}
	switch len(sorted) {
	case 0:
		return nil
	case 1:
		return errors.New(texts[0])
	}
	return fmt.Errorf("%d uses of globals: %s", len(sorted), strings.Join(texts, "; "))
}

// withServerIfPossible compiles a script with server as another name for redis. If that is refused,
// as for server.setresp, it compiles server as an unknown global. Such a script works
// as long as no run reaches that name.
func withServerIfPossible(
	source []byte, compile func(*globals, []byte) (*script.Program, Flags, error),
) (*script.Program, Flags, error) {
	program, flags, err := compile(&globals{hasServer: true}, source)
	if err != nil && bytes.Contains(source, []byte(serverGlobal)) {
		return compile(&globals{}, source)
	}
	return program, flags, err
}

// CheckGlobals examines a script that Compile accepts. It returns an error if a use of a global
// would fail when a run reaches it, which does not prevent compilation.
func CheckGlobals(source []byte) error {
	g := &globals{hasServer: true, failures: map[failure]bool{}}
	if _, _, err := g.compileAny(source); err != nil {
		if refusal, ok := errors.AsType[*Error](err); ok && refusal.Line > 0 {
			return fmt.Errorf("line %d makes every use of 'server' fail: %s",
				refusal.Line, refusal.Text)
		}
		return err
	}
	return g.err()
}
