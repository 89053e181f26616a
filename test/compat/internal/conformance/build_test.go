//go:build integration && linux

package conformance

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/coordd/coordd/internal/testkit/process"
)

// program is the worker of one interface.
type program struct {
	name    string
	command []string
	env     []string
	// signals means that the block is told of a loss, and threadPerHold that it needs a thread.
	signals, threadPerHold bool
	// cancelsChecks means that the package ends a health check that it abandons.
	cancelsChecks bool
	// shared serves the cases that need no process of their own.
	shared *worker
}

// spec describes a process that inherits none of the packages' variables, and has those of env.
func (p *program) spec(env ...string) process.Spec {
	spec := process.Spec{Name: p.name + "-" + newID(), Path: p.command[0], Args: p.command[1:]}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "COORDD_") {
			spec.Env = append(spec.Env, name+"=")
		}
	}
	spec.Env = append(append(spec.Env, p.env...), env...)
	return spec
}

func buildPrograms(ctx context.Context, names []string) (programs []*program, err error) {
	for _, name := range names {
		b := builder{ctx: ctx}
		p := &program{name: name}
		switch name {
		case "python":
			p.threadPerHold = true
			p.command, p.env = b.python("threads_worker.py")
		case "asyncio":
			p.signals, p.cancelsChecks = true, true
			p.command, p.env = b.python("asyncio_worker.py")
		case "node":
			p.signals, p.command = true, b.node()
		case "java":
			p.threadPerHold, p.cancelsChecks, p.command = true, true, b.java()
		default:
			b.err = fmt.Errorf("there is no such interface; choose from %s", allInterfaces)
		}
		if b.err != nil {
			return nil, fmt.Errorf("build the worker %q: %w", name, b.err)
		}
		programs = append(programs, p)
	}
	return programs, nil
}

// builder builds a package and its worker outside the checkout. After an error it does nothing.
type builder struct {
	ctx context.Context
	err error
}

func sdk(path ...string) string {
	return filepath.Join(cmp.Or(*sdkFlag, filepath.Join(suite.root, "sdk")), filepath.Join(path...))
}

func workers(path ...string) string {
	return filepath.Join(suite.root, "test/compat/internal/conformance/workers",
		filepath.Join(path...))
}

func (b *builder) run(dir string, command ...string) string {
	if b.err != nil {
		return ""
	}
	cmd := exec.CommandContext(b.ctx, command[0], command[1:]...)
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	if err != nil {
		b.err = fmt.Errorf("%s: %w\n%s", cmd, err, output)
	}
	return strings.TrimSpace(string(output))
}

func (b *builder) read(path string) []byte {
	content, err := os.ReadFile(path)
	b.err = cmp.Or(b.err, err)
	return content
}

// cached returns a folder for downloads that outlives the run. fill is called if it is new.
func (b *builder) cached(name string, fill func(dir string)) string {
	parent := filepath.Join(b.run("", "go", "env", "GOPATH"), "coordd-tools", "conformance")
	dir := filepath.Join(parent, name)
	if _, err := os.Stat(dir); err == nil || b.err != nil {
		return dir
	}
	b.run("", "mkdir", "-p", parent)
	partial := b.run("", "mktemp", "-d", dir+"-partial-XXXXXX")
	defer os.RemoveAll(partial)
	if fill(partial); b.err == nil {
		renamed := os.Rename(partial, dir)
		if _, err := os.Stat(dir); err != nil { // otherwise this run or another has installed it
			b.err = renamed
		}
	}
	return dir
}

func (b *builder) python(worker string) (command, env []string) {
	// A launcher of a version manager would run between the suite and the worker.
	python := b.run("", "python3", "-c", "import sys; print(sys.executable)")
	return []string{python, "-B", workers("python", worker)},
		[]string{"PYTHONPATH=" + sdk("python/src")}
}

func (b *builder) node() []string {
	lock := sha256.Sum256(b.read(sdk("node/package-lock.json")))
	tools := b.cached(fmt.Sprintf("node-tools-%x", lock[:6]), func(dir string) {
		b.run(sdk("node"), "cp", "package.json", "package-lock.json", dir)
		b.run(dir, "npm", "ci", "--no-audit", "--no-fund")
	})
	dir := filepath.Join(suite.dir, "node")
	installed := filepath.Join(dir, "node_modules", "coordd")
	b.run("", "mkdir", "-p", installed)
	b.run(sdk("node"), "cp", "-r", "package.json", "tsconfig.json", "src", installed)
	b.run(installed, "ln", "-s", tools+"/node_modules", ".")
	// The package's own step checks the types.
	b.run(installed, "node", "node_modules/typescript/bin/tsc", "--noCheck", "--declaration", "false")
	b.run(dir, "cp", workers("node/worker.mjs"), ".")
	return []string{"node", filepath.Join(dir, "worker.mjs")}
}

func (b *builder) java() []string {
	classes := filepath.Join(suite.dir, "java")
	// Short runs spend less CPU time without the optimizing compiler and the concurrent collector.
	compile := []string{
		"javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-encoding", "UTF-8",
		"-d", classes, workers("java/Worker.java"),
	}
	b.err = cmp.Or(b.err, filepath.WalkDir(sdk("java/src/main/java"),
		func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, ".java") {
				compile = append(compile, path)
			}
			return err
		}))
	b.run("", compile...)
	return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "Worker"}
}
