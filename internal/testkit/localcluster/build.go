package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/releases"
)

var errNoCheckout = errors.New("cannot build coordd: not in a checkout, or Go is missing")

// Build builds coordd into dir and returns the binary's path. It must be called within a checkout.
func Build(ctx context.Context, dir string) (binary string, err error) {
	root := checkout.Root(ctx)
	if root == "" {
		return "", errNoCheckout
	}
	binary = filepath.Join(dir, "coordd")
	return binary, BuildProgram(ctx, root, "./cmd/coordd", binary)
}

// BuildProgram builds a program of the module at root and writes it to path. The arguments are
// passed to go build.
func BuildProgram(ctx context.Context, root, program, path string, arguments ...string) error {
	arguments = append(append([]string{"build", "-o", path}, arguments...), program)
	build := exec.CommandContext(ctx, "go", arguments...)
	build.Dir = root
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", program, err, output)
	}
	return nil
}

// BuildCommit builds coordd at a commit, or a release such as "0.5", into dir. It returns the path
// of the binary, which lies beside its sources. The commit must be in the local clone.
func BuildCommit(ctx context.Context, commit, dir string) (string, error) {
	root := checkout.Root(ctx)
	if root == "" {
		return "", errNoCheckout
	}
	sources := filepath.Join(dir, "sources-"+commit)
	if err := releases.Extract(ctx, root, commit, sources); err != nil {
		return "", err
	}
	binary := filepath.Join(sources, "coordd")
	return binary, BuildProgram(ctx, sources, "./cmd/coordd", binary)
}
