package sdk

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	samples     = "examples/services/"
	mypy        = "mypy==2.5.0"
	djangoTypes = "django-types==0.24.0"
)

var packageDependency = regexp.MustCompile(
	`<dependency>\s*<groupId>io.github.coordd<.*<version>(.*)</version>\s*</dependency>`)

// installPythonSamples also checks their types against those of the wheel.
func installPythonSamples(t *testing.T, dist string) (dir string) {
	dir = project(t, samples+"python")
	run(t, dir, "python3", "-m", "venv", "venv")
	run(t, dir, python(dir), "-m", "pip", "install", "--no-compile", globOne(t, dist, "*.whl"),
		"--requirement", "requirements.txt", mypy, djangoTypes)
	t.Run("types", func(t *testing.T) { run(t, dir, python(dir), "-m", "mypy", "--strict", ".") })
	return dir
}

func installNodeSamples(t *testing.T, dist string) (dir string) {
	dir = project(t, samples+"nodejs")
	run(t, dir, "npm", "install", "--no-audit", globOne(t, dist, "*.tgz"))
	run(t, dir, "node_modules/.bin/tsc")
	return dir
}

// installJavaSamples also compiles the programs that test them. The released jar replaces the
// dependency on the package, which would need an entry in Maven's local repository.
func installJavaSamples(t *testing.T, dist string) (dir string) {
	dir = project(t, samples+"java")
	check(t, os.CopyFS(dir, os.DirFS("testdata/samples")))
	pom, err := os.ReadFile(filepath.Join(dir, "pom.xml"))
	check(t, err)
	jar := globOne(t, dist, "coordd-"+string(packageDependency.FindSubmatch(pom)[1])+".jar")
	pom = packageDependency.ReplaceAll(pom, nil)
	check(t, os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o600))
	run(t, dir, "mvn", "--batch-mode", "--quiet", "-DoutputDirectory=lib",
		dependencyPlugin+":copy-dependencies")
	run(t, dir, "cp", jar, "lib")
	run(t, dir, "sh", "-c", "javac -Xlint:all,-path -Werror -cp 'lib/*' *.java")
	return dir
}

// java returns the command for a class. Its options halve the CPU time of a short program.
func java(class string) []string {
	return strings.Fields("java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp .:lib/* " + class)
}
