package foreign

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Workshop prepares workers and knows how to start them.
type Workshop struct {
	// Module is the folder of this module; workers are found below it.
	Module string
	// Binaries is where compiled workers go.
	Binaries string
}

// Missing is the reason why a language cannot be used on this machine.
type Missing struct {
	Language Language
	Reason   string
}

func (m *Missing) Error() string { return string(m.Language) + ": " + m.Reason }

// Prepare builds or installs what the clients of the language need. It answers
// a *Missing when the machine lacks something that only its owner can install.
func (w *Workshop) Prepare(ctx context.Context, language Language) error {
	if err := w.buildWorker(ctx); err != nil {
		return err
	}
	if err := w.Install(ctx, language); err != nil || language != Java {
		return err
	}
	return w.compileJava(ctx)
}

// Install is the part of Prepare that installs the libraries of the language.
func (w *Workshop) Install(ctx context.Context, language Language) error {
	switch language {
	case Go:
		return nil
	case Python:
		return w.preparePython(ctx)
	case Node:
		return w.prepareNode(ctx)
	case Java:
		return w.prepareJava(ctx)
	case PHP:
		return installed(ctx, PHP, "php-cli php-redis php-symfony-lock", "php", "-r",
			`exit(extension_loaded("redis")
				&& (include "Symfony/Component/Lock/autoload.php") !== false ? 0 : 1);`)
	case Ruby:
		return installed(ctx, Ruby, "ruby ruby-redis", "ruby", "-e", `require "redis"`)
	case Rust:
		return w.prepareRust(ctx)
	}
	return fmt.Errorf("there are no clients in %q", language)
}

// buildWorker builds the program that runs all of them.
func (w *Workshop) buildWorker(ctx context.Context) error {
	if _, err := os.Stat(w.goWorker()); err == nil {
		return nil
	}
	return Run(ctx, w.Module, "go", "build", "-o", w.goWorker(), "./workers/golang")
}

// installed is for languages whose libraries come with the system.
func installed(
	ctx context.Context, language Language, packages, name string, args ...string,
) error {
	if err := exec.CommandContext(ctx, name, args...).Run(); err != nil {
		return &Missing{language, "not installed (Debian: apt-get install " + packages + ")"}
	}
	return nil
}

func (w *Workshop) goWorker() string { return filepath.Join(w.Binaries, "go-worker") }

// folder is where the sources of a language's clients are.
func (w *Workshop) folder(language Language) string {
	name := map[Language]string{
		Go: "golang", Python: "python", Node: "node", Java: "java", PHP: "php", Ruby: "ruby",
		Rust: "rust",
	}[language]
	return filepath.Join(w.Module, "workers", name)
}

func (w *Workshop) python() string {
	return filepath.Join(w.folder(Python), ".venv", "bin", "python")
}

func (w *Workshop) preparePython(ctx context.Context) error {
	system, err := exec.LookPath("python3")
	if err != nil {
		return &Missing{Python, "python3 is not installed (run .ci/setup python)"}
	}
	folder := w.folder(Python)
	needed := filepath.Join(folder, "requirements.txt")
	return Once(needed, filepath.Join(folder, ".venv", "prepared"), func() error {
		if err := Run(ctx, folder, system, "-m", "venv", "--clear", ".venv"); err != nil {
			return &Missing{Python, "python3 -m venv failed (run .ci/setup python): " + err.Error()}
		}
		return Run(ctx, folder, w.python(), "-m", "pip", "install", "--quiet",
			"--disable-pip-version-check", "-r", "requirements.txt")
	})
}

func (w *Workshop) prepareNode(ctx context.Context) error {
	for _, tool := range []string{"node", "npm"} {
		if _, err := exec.LookPath(tool); err != nil {
			return &Missing{Node, tool + " is not installed (run .ci/setup node)"}
		}
	}
	folder := w.folder(Node)
	needed := filepath.Join(folder, "package.json")
	return Once(needed, filepath.Join(folder, "node_modules", "prepared"), func() error {
		return Run(ctx, folder, "npm", "install", "--no-package-lock", "--no-audit", "--no-fund",
			"--loglevel=error")
	})
}

func (w *Workshop) prepareJava(ctx context.Context) error {
	for _, tool := range []string{"java", "javac", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			return &Missing{Java, tool + " is not installed (run .ci/setup java)"}
		}
	}
	folder := w.folder(Java)
	mark := filepath.Join(folder, "target", "prepared-"+unlisted[redisson3])
	return Once(filepath.Join(folder, "pom.xml"), mark, func() error {
		if err := os.RemoveAll(filepath.Dir(mark)); err != nil {
			return err
		}
		err := Run(ctx, folder, "mvn", "-q", "-B", "dependency:copy-dependencies",
			"-DoutputDirectory=target/lib")
		if err != nil {
			return err
		}
		return Run(ctx, folder, "mvn", "-q", "-B", "dependency:copy-dependencies",
			"-DoutputDirectory=target/"+redisson3, "-Dredisson.version="+unlisted[redisson3])
	})
}

func (w *Workshop) compileJava(ctx context.Context) error {
	folder := w.folder(Java)
	sources, err := filepath.Glob(filepath.Join(folder, "src", "main", "java", "*.java"))
	if err != nil {
		return err
	}
	// Maven takes several times as long to start as javac takes to compile.
	return Run(ctx, folder, "javac", append([]string{
		"-J-XX:TieredStopAtLevel=1", "-proc:none", "-encoding", "UTF-8", "-cp", "target/lib/*",
		"-d", "target/classes",
	}, sources...)...)
}

// prepareRust needs a cargo that knows the library's edition, which that of Debian 12 does not.
func (w *Workshop) prepareRust(ctx context.Context) error {
	said, _ := exec.CommandContext(ctx, "cargo", "--version").Output()
	minor := 0
	if _, err := fmt.Sscanf(string(said), "cargo 1.%d", &minor); err != nil || minor < 85 {
		return &Missing{Rust, "cargo 1.85 or later is not installed (https://rustup.rs)"}
	}
	return Run(ctx, w.folder(Rust), "cargo", "build", "--quiet")
}

// Once runs the installation unless the mark says that it was already done for
// the same list of packages.
func Once(list, mark string, install func() error) error {
	content, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	digest := sha256.Sum256(content)
	want := []byte(hex.EncodeToString(digest[:]))
	if have, err := os.ReadFile(mark); err == nil && bytes.Equal(have, want) {
		return nil
	}
	if err := install(); err != nil {
		return err
	}
	return os.WriteFile(mark, want, 0o644)
}

// Run runs a program in a folder; its error has what the program printed.
func Run(ctx context.Context, folder, name string, args ...string) error {
	command := exec.CommandContext(ctx, name, args...)
	command.Dir = folder
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", command, err, bytes.TrimSpace(output))
	}
	return nil
}
