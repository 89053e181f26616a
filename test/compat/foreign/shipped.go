package foreign

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Shipped is a library's own lock test suite.
type Shipped struct {
	Library string
	run     func(*Workshop, context.Context, string) ([]byte, error)
	// passed and failed are the prefixes of the output lines that report a test result.
	passed, failed string
	// tries is above 1 for suites whose TTLs are so short that coordd's write to a busy disk can
	// outlast them.
	tries int
}

// ShippedTests lists the suites that need only an address, or start their own redis-server.
var ShippedTests = []Shipped{
	{"redis-py", (*Workshop).redisPyTests, "PASSED ", "FAILED ", 1},
	{"redislock", (*Workshop).redislockTests, "--- PASS", "--- FAIL", 3},
	{"redsync", (*Workshop).redsyncTests, "--- PASS", "--- FAIL", 1},
}

// Run runs the tests against the server at address and returns how many passed. An error includes
// their output.
func (s Shipped) Run(ctx context.Context, w *Workshop, address string) (passed int, err error) {
	for range s.tries {
		if passed, err = s.try(ctx, w, address); err == nil {
			break
		}
	}
	return passed, err
}

func (s Shipped) try(ctx context.Context, w *Workshop, address string) (passed int, err error) {
	output, err := s.run(w, ctx, address)
	failed := 0
	for line := range strings.Lines(string(output)) {
		if strings.HasPrefix(line, s.passed) {
			passed++
		} else if strings.HasPrefix(line, s.failed) {
			failed++
		}
	}
	if err == nil && failed == 0 && passed > 0 {
		return passed, nil
	}
	return passed, fmt.Errorf("%d passed, %d failed: %w\n%s", passed, failed, err, output)
}

// redisPyTests downloads the library's sources, because the installed package has no tests.
func (w *Workshop) redisPyTests(ctx context.Context, address string) ([]byte, error) {
	version, err := w.Version(Client{Language: Python, Package: "redis"})
	if err != nil {
		return nil, err
	}
	if err := Run(ctx, w.Binaries, w.python(), "-m", "pip", "download", "-q", "--no-deps",
		"--no-binary", ":all:", "redis=="+version); err != nil {
		return nil, err
	}
	sources := "redis-" + version
	err = Run(ctx, w.Binaries, w.python(), "-m", "tarfile", "-e", sources+".tar.gz")
	if err != nil {
		return nil, err
	}
	url := "redis://" + address + "/9"
	tests := exec.CommandContext(ctx, w.python(), "-m", "pytest", "-q", "-rpfE",
		"-p", "flushing", "-p", "no:cacheprovider",
		"tests/test_lock.py", "tests/test_asyncio/test_lock.py",
		"--redis-url", url, "--redis-mod-url", url)
	tests.Dir = filepath.Join(w.Binaries, sources)
	tests.Env = append(os.Environ(), "PYTHONPATH="+w.folder(Python))
	return tests.CombinedOutput()
}

func (w *Workshop) redislockTests(ctx context.Context, address string) ([]byte, error) {
	return w.goTests(ctx, "github.com/bsm/redislock", "127.0.0.1:6379", address)
}

// redsyncTests makes the tests start coordd instead of redis-server. It moves their ports out of
// the ephemeral range, where they might be in use.
func (w *Workshop) redsyncTests(ctx context.Context, _ string) ([]byte, error) {
	folder := filepath.Join(w.Binaries, "standin")
	err := Run(ctx, w.Module, "go", "build", "-o", filepath.Join(folder, "redis-server"),
		"./workers/standin")
	if err != nil {
		return nil, err
	}
	return w.goTests(ctx, "github.com/go-redsync/redsync/v4", "51200", "18200",
		"PATH="+folder+string(filepath.ListSeparator)+os.Getenv("PATH"))
}

// goTests runs the tests of a module in a copy in which an address is replaced.
func (w *Workshop) goTests(
	ctx context.Context, module, address, replacement string, environment ...string,
) ([]byte, error) {
	find := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module)
	find.Dir = w.Module
	found, err := find.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", find, err)
	}
	folder := filepath.Join(w.Binaries, strings.ReplaceAll(module, "/", "-"))
	sources := os.DirFS(string(bytes.TrimSpace(found)))
	err = errors.Join(os.RemoveAll(folder), os.CopyFS(folder, sources))
	if err != nil {
		return nil, err
	}
	files, err := filepath.Glob(filepath.Join(folder, "*_test.go"))
	if err != nil || len(files) == 0 {
		return nil, errors.Join(err, fmt.Errorf("%s: %w", folder, fs.ErrNotExist))
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		text = bytes.ReplaceAll(text, []byte(address), []byte(replacement))
		if err := os.WriteFile(file, text, 0o644); err != nil {
			return nil, err
		}
	}
	tests := exec.CommandContext(ctx, "go", "test", "-count=1", "-v", ".")
	tests.Dir = folder
	tests.Env = append(os.Environ(), environment...)
	return tests.CombinedOutput()
}
