package sdk

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	psycopg  = "psycopg[binary]==3.3.11"
	gunicorn = "gunicorn==27.0.1"
	celery   = "celery==5.7.0"
	jdbc     = "org.postgresql:postgresql:42.7.15"

	dependencyPlugin = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0"
)

var nodePackages = []string{
	"pg@8.23.1", "@types/pg@8.23.1", "@types/node@26.6.13", "typescript@7.1.2",
}

func clone(t *testing.T) (dir string) {
	dir = t.TempDir()
	run(t, checkout, "git", "clone", "--quiet", ".", dir)
	return dir
}

func buildPackages(t *testing.T) (dist string) {
	dir := clone(t)
	run(t, dir, "deploy/release", "python", "node", "java")
	run(t, dir, "deploy/verify", "files", "dist")
	return filepath.Join(dir, "dist")
}

// project returns a new directory with a copy of the files in source.
func project(t *testing.T, source string) (dir string) {
	dir = t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(filepath.Join(checkout, source))))
	return dir
}

func python(dir string) string { return filepath.Join(dir, "venv/bin/python") }

func installPython(t *testing.T, requirements ...string) (dir string) {
	dir = project(t, "sdk/python/tests/installed")
	run(t, dir, "python3", "-m", "venv", "venv")
	run(t, dir, python(dir), append([]string{"-m", "pip", "install", psycopg}, requirements...)...)
	globOne(t, dir, "venv/lib/*/site-packages/coordd/py.typed")
	return dir
}

// installNode compiles the program against the package's types, to write.mjs and write.cjs.
func installNode(t *testing.T, dist string) (dir string) {
	dir = project(t, "sdk/node/test/installed")
	install := []string{"install", "--prefix", ".", "--no-audit", globOne(t, dist, "*.tgz")}
	run(t, dir, "npm", append(install, nodePackages...)...)
	run(t, dir, "cp", "write.ts", "write.mts")
	run(t, dir, "cp", "write.ts", "write.cts")
	run(t, dir, "node_modules/.bin/tsc", "--strict", "--module", "node16", "--types", "node",
		"write.mts", "write.cts")
	return dir
}

// installJava takes the dependencies from the released POM. It does not install the jar into
// Maven's local repository, where other builds would find it.
func installJava(t *testing.T, dist string) (dir string) {
	dir = project(t, "test/guard/sdk/testdata/write")
	pom := globOne(t, dist, "*.pom")
	run(t, dir, "cp", pom, "pom.xml")
	run(t, dir, "mvn", "--batch-mode", "--quiet", "-DoutputDirectory=lib", "-DincludeScope=runtime",
		dependencyPlugin+":copy-dependencies", "-Dartifact="+jdbc, dependencyPlugin+":copy")
	run(t, dir, "cp", strings.TrimSuffix(pom, ".pom")+".jar", "lib")
	run(t, dir, "javac", "-Xlint:all,-path", "-Werror", "-cp", "lib/*", "Write.java")
	return dir
}
