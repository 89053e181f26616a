package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/coordd/coordd/test/compat/foreign"
)

// The interfaces of the packages in sdk.
const (
	pythonPackage  = "coordd-python"
	asyncioPackage = "coordd-asyncio"
	nodePackage    = "coordd-node"
	javaPackage    = "coordd-java"
)

// Packages names them.
var Packages = []string{pythonPackage, asyncioPackage, nodePackage, javaPackage}

func isPackage(library string) bool { return slices.Contains(Packages, library) }

// Supports reports whether a library can run with a system. The packages have no other settings
// than their defaults and need coordd, and the set-ups need a single address.
func Supports(system, library string) bool {
	if isPackage(library) {
		return slices.Contains(Recommended, system)
	}
	return system != NodeList
}

// listClient describes a client of all nodes. Consecutive clients begin at different nodes.
func (l *lab) listClient(number int) client {
	ip := func(i int) string { return l.machines[(number+i)%len(l.machines)].ip }
	c := l.client(strconv.Itoa(number), ip(0))
	for i := 1; i < len(l.machines); i++ {
		c.url += "," + net.JoinHostPort(ip(i), redisPort)
	}
	return c
}

func (p Programs) packageDir(library string) string {
	return filepath.Join(p.Module, ".work", "rehearsal", library)
}

func (p Programs) packageProgram(name string) string {
	return filepath.Join(p.Module, testdata, "packages", name)
}

// buildPackage builds a package from the checkout. The packages have no dependencies.
func (p Programs) buildPackage(ctx context.Context, library string) error {
	switch library {
	case nodePackage:
		return p.buildNodePackage(ctx)
	case javaPackage:
		return foreign.Run(ctx, p.Module, "javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC",
			"-proc:none", "-encoding", "UTF-8", "-sourcepath", p.page("sdk/java/src/main/java"),
			"-d", p.packageDir(library), p.packageProgram("App.java"))
	}
	return nil
}

// buildNodePackage puts the program into a copy of the package, which can import itself by name.
func (p Programs) buildNodePackage(ctx context.Context) error {
	dir := p.packageDir(nodePackage)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.RemoveAll(dir+"/src")); err != nil {
		return fmt.Errorf("prepare the rehearsal: %w", err)
	}
	err := foreign.Run(ctx, p.page("sdk/node"), "cp", "-r", "package.json", "package-lock.json",
		"tsconfig.json", "src", p.packageProgram("app.mjs"), dir)
	if err != nil {
		return err
	}
	err = foreign.Once(dir+"/package-lock.json", dir+"/node_modules/prepared", func() error {
		return foreign.Run(ctx, dir, "npm", "ci", "--no-audit", "--no-fund")
	})
	if err != nil {
		return err
	}
	return foreign.Run(ctx, dir, "npm", "run", "build")
}

// packageCommand returns the program of a package, without its arguments.
func (p Programs) packageCommand(library string) []string {
	switch library {
	case nodePackage:
		return []string{"node", filepath.Join(p.packageDir(library), "app.mjs")}
	case javaPackage:
		return javaCommand(p.packageDir(library))
	}
	return p.pythonCommand("python3", p.packageProgram("app.py"))
}

func (p Programs) pythonCommand(python, program string) []string {
	return []string{"env", "PYTHONPATH=" + p.page("sdk/python/src"), python, "-B", program}
}
