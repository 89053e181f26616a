package contract

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/coordd/coordd/test/compat/foreign"
)

// Tools are the Python programs that read the document.
type Tools struct {
	folder string // contains this package's non-Go files
}

// Prepare installs the tools under folder, unless they are already there. It returns a
// *foreign.Missing if Python or Java is not installed.
func Prepare(ctx context.Context, folder string) (*Tools, error) {
	for _, program := range []string{"python3", "java", "javac", "mvn"} {
		if _, err := exec.LookPath(program); err != nil {
			return nil, &foreign.Missing{
				Language: "openapi",
				Reason:   program + " is not installed (run .ci/setup python java)",
			}
		}
	}
	list := filepath.Join(folder, "requirements.txt")
	mark := filepath.Join(folder, ".venv", "prepared")
	t := &Tools{folder: folder}
	return t, foreign.Once(list, mark, func() error {
		err := foreign.Run(ctx, folder, "python3", "-m", "venv", "--clear", ".venv")
		if err != nil {
			return err
		}
		return foreign.Run(ctx, folder, t.program("pip"), "install", "--quiet",
			"--disable-pip-version-check", "-r", list)
	})
}

func (t *Tools) program(name string) string { return filepath.Join(t.folder, ".venv", "bin", name) }

// generate writes a client from the document at the URL into the folder.
func (t *Tools) generate(ctx context.Context, url, language, into string, more ...string) error {
	arguments := []string{"generate", "-i", url, "-g", language, "-o", into}
	return foreign.Run(ctx, t.folder, t.program("openapi-generator-cli"),
		append(arguments, more...)...)
}

// Python generates a client and takes a lock with it.
func (t *Tools) Python(ctx context.Context, url, work string) error {
	client := filepath.Join(work, "python")
	if err := t.generate(ctx, url+"/openapi.json", "python", client,
		"--package-name", "coordd"); err != nil {
		return err
	}
	program := filepath.Join(t.folder, "client.py")
	return foreign.Run(ctx, client, "env", "PYTHONPATH="+client, t.program("python"), program, url)
}

// Java generates a client, compiles it and takes a lock with it.
func (t *Tools) Java(ctx context.Context, url, work string) error {
	client := filepath.Join(work, "java")
	if err := t.generate(ctx, url+"/openapi.json", "java", client, "--library", "native",
		"--invoker-package", "coordd", "--api-package", "coordd.api",
		"--model-package", "coordd.model"); err != nil {
		return err
	}
	program, err := os.ReadFile(filepath.Join(t.folder, "Client.java"))
	if err != nil {
		return err
	}
	into := filepath.Join(client, "src", "main", "java", "Client.java")
	if err := os.WriteFile(into, program, 0o600); err != nil {
		return err
	}
	if err := foreign.Run(ctx, client, "mvn", "-q", "-B", "compile",
		"dependency:copy-dependencies", "-DoutputDirectory=target/lib"); err != nil {
		return err
	}
	return foreign.Run(ctx, client, "java", "-cp", "target/classes:target/lib/*", "Client", url)
}
