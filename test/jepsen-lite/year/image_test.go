//go:build integration && linux

package year

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/releases"
)

const imagesDir = "images"

// image is an unpacked container image.
type image struct {
	Name       string
	Root       string
	User       string
	Env        []string
	Entrypoint []string
	Cmd        []string
}

// program returns the path of coordd, which the operator runs outside of a container.
func (i *image) program() string { return filepath.Join(i.Root, i.Entrypoint[0]) }

func buildImages(t *testing.T, dir string) {
	t.Setenv("CGO_ENABLED", "0") // as in deploy/release; the image has no C library
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath")
	dir = filepath.Join(dir, imagesDir)
	must(t, os.Mkdir(dir, 0o700))
	var err error
	if *current == "" {
		*current, err = localcluster.Build(t.Context(), dir)
		must(t, err)
	}
	if *previous == "" {
		*previous, err = localcluster.BuildCommit(t.Context(), releases.Last().Commit, dir)
		must(t, err)
	}
	buildImage(t, dir, "current", *current)
	buildImage(t, dir, "previous", *previous)
}

// buildImage builds the Dockerfile with a program, unpacks the image and describes it in NAME.json.
func buildImage(t *testing.T, dir, name, program string) {
	sources := filepath.Join(dir, name)
	programs := filepath.Join(sources, "dist/image", runtime.GOARCH)
	run(t, "install", "-D", program, filepath.Join(programs, "coordd"))
	run(t, "cp", "-r", filepath.Join(checkout.Root(t.Context()), "deploy"), sources)
	buildah := func(arguments ...string) string {
		return run(t, "buildah", append([]string{"--storage-driver", "vfs",
			"--root", filepath.Join(dir, "storage"), "--runroot", filepath.Join(dir, "run"),
		}, arguments...)...)
	}
	buildah("build", "--isolation", "chroot", "--build-arg", "TARGETARCH="+runtime.GOARCH,
		"--file", filepath.Join(sources, "deploy/container/Dockerfile"), "--tag", name, sources)
	var inspected struct{ OCIv1 struct{ Config image } }
	must(t, json.Unmarshal([]byte(buildah("inspect", "--type", "image", name)), &inspected))
	built := inspected.OCIv1.Config
	built.Name, built.Root = name, buildah("mount", buildah("from", "--pull-never", name))
	// A container runtime creates these mount points.
	for _, folder := range []string{"proc", configDir} {
		must(t, os.MkdirAll(filepath.Join(built.Root, folder), 0o755))
	}
	must(t, os.WriteFile(filepath.Join(built.Root, "etc/hosts"), nil, 0o644))
	text, err := json.Marshal(built)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, name+".json"), text, 0o600))
}

func loadImage(t *testing.T, dir, name string) *image {
	loaded := new(image)
	text := readFile(t, filepath.Join(dir, imagesDir, name+".json"))
	must(t, json.Unmarshal([]byte(text), loaded))
	return loaded
}

// run runs a tool that must succeed, and returns its standard output.
func run(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	command := exec.Command(program, arguments...)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", command.Args, err, output, &stderr)
	}
	return strings.TrimSpace(string(output))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}
