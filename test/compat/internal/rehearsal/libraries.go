package rehearsal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/coordd/coordd/test/compat/foreign"
)

const (
	setUpsDir   = "examples/setups"
	laravelPage = "docs/languages/php.md"
	deployPage  = "docs/operations/deploy.md"
	testdata    = "./internal/rehearsal/testdata"

	// threadLocks is Redisson's lock() and unlock() on the client of the set-up. Unlike the
	// set-ups, it has the same value for all holds of a thread.
	threadLocks = "redisson-lock"
	// laravel has the only set-up that does not renew.
	laravel = "laravel"
)

var renewingSetUps = []string{
	"redsync", "redisson", "redis-py", "jedis", "node-redlock", "spring", "node-redis",
}

// SetUps names the libraries whose set-ups the tests can run.
var SetUps = append(slices.Clone(renewingSetUps), laravel)

// Libraries names what the campaign can run. Neighbours share a run, and only one of them is Java.
var Libraries = slices.Concat(renewingSetUps, []string{threadLocks}, Packages)

func languageOf(library string) foreign.Language {
	switch library {
	case "redsync", goClient:
		return foreign.Go
	case "redis-py", "python-redis-lock", "portalocker", pythonPackage, asyncioPackage:
		return foreign.Python
	case "node-redlock", "node-redis", "redis-semaphore", nodePackage:
		return foreign.Node
	case laravel:
		return foreign.PHP
	}
	return foreign.Java
}

// Programs locates what the jobs run.
type Programs struct {
	// Module is the folder test/compat.
	Module string
	// Coordd is the server program.
	Coordd string
}

func (p Programs) dir(language foreign.Language) string {
	return filepath.Join(p.Module, ".work", "rehearsal", sources[language].extension[1:])
}

func (p Programs) page(name string) string { return filepath.Join(p.Module, "..", "..", name) }

func (p Programs) installed(path string) string { return filepath.Join(p.Module, "workers", path) }

func (p Programs) classPath() string {
	return p.dir(foreign.Java) + ":" + p.installed("java/target/lib/*")
}

// sources gives each language's file extension, and the file that has its libraries' versions.
// PHP's libraries are Debian's. The page with Laravel's settings takes that place.
var sources = map[foreign.Language]struct{ extension, manifest string }{
	foreign.Go:     {".go", "go.mod"},
	foreign.Java:   {".java", "workers/java/pom.xml"},
	foreign.Node:   {".mjs", "workers/node/package.json"},
	foreign.PHP:    {".php", "../../" + laravelPage},
	foreign.Python: {".py", "workers/python/requirements.txt"},
}

// build installs the libraries of the jobs, and builds the set-ups with their programs.
func (p Programs) build(ctx context.Context, jobs []Job) error {
	type program struct {
		library      string
		isThroughput bool
	}
	programs := map[program]bool{}
	for _, job := range jobs {
		for _, library := range job.Libraries {
			programs[program{library, job.Scenario == Throughput}] = true
		}
	}
	for one := range programs {
		var err error
		switch {
		case one.isThroughput:
			err = p.buildCycles(ctx, one.library)
		case isPackage(one.library):
			err = p.buildPackage(ctx, one.library)
		default:
			err = p.buildLanguage(ctx, languageOf(one.library))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readSources returns the files of a language by their names, from the set-ups and from testdata.
func (p Programs) readSources(language foreign.Language) (map[string]string, error) {
	files, extension := map[string]string{}, sources[language].extension
	setUps, err1 := filepath.Glob(filepath.Join(p.page(setUpsDir), "*"+extension))
	drivers, err2 := filepath.Glob(filepath.Join(p.Module, testdata, "*"+extension))
	manifest, err := filepath.Join(p.Module, sources[language].manifest), errors.Join(err1, err2)
	for _, path := range slices.Concat(setUps, drivers, []string{manifest}) {
		text, readErr := os.ReadFile(path)
		files[filepath.Base(path)], err = string(text), errors.Join(err, readErr)
	}
	return files, err
}

// buildLanguage does nothing if the sources are those of the last build.
func (p Programs) buildLanguage(ctx context.Context, language foreign.Language) error {
	if err := (&foreign.Workshop{Module: p.Module}).Install(ctx, language); err != nil {
		return err
	}
	files, err := p.readSources(language)
	if err != nil {
		return err
	}
	dir := p.dir(language)
	list := dir + ".sources"
	if err := errors.Join(os.MkdirAll(dir, 0o755), writeFile(list, fmt.Sprint(files))); err != nil {
		return err
	}
	return foreign.Once(list, filepath.Join(dir, "built"), func() error {
		err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755))
		for name, text := range files {
			if filepath.Ext(name) == sources[language].extension {
				err = errors.Join(err, writeFile(filepath.Join(dir, name), text))
			}
		}
		if err != nil {
			return err
		}
		return p.compile(ctx, language, dir)
	})
}

func (p Programs) compile(ctx context.Context, language foreign.Language, dir string) error {
	switch language {
	case foreign.Go:
		// The overlay makes the set-up a package of this module, which has its dependencies.
		overlay, err := json.Marshal(map[string]map[string]string{
			"Replace": {testdata + "/locks/locks.go": filepath.Join(dir, "locks.go")},
		})
		path := filepath.Join(dir, "overlay.json")
		if err := errors.Join(err, writeFile(path, string(overlay))); err != nil {
			return err
		}
		return foreign.Run(ctx, p.Module, "go", "build", "-overlay", path,
			"-o", filepath.Join(dir, "app"), testdata)
	case foreign.Node:
		err := os.Mkdir(filepath.Join(dir, "node_modules"), 0o755)
		for name, installed := range map[string]string{
			"ioredis": "ioredis", "redis": "redis", "redlock": "redlock-5",
		} {
			err = errors.Join(err, os.Symlink(p.installed("node/node_modules/"+installed),
				filepath.Join(dir, "node_modules", name)))
		}
		return err
	case foreign.Java:
		return foreign.Run(ctx, dir, "javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC",
			"-proc:none", "-cp", p.classPath(), "App.java")
	case foreign.PHP:
		if foreign.Run(ctx, dir, "php", "-r", `require "Illuminate/autoload.php";`) != nil {
			return errors.New("PHP lacks Laravel (Debian: apt-get install php-laravel-framework)")
		}
		return foreign.Run(ctx, dir, "php", "laravel.php", p.page(""), laravel)
	}
	return nil
}

// command returns the program of a library, without its arguments.
func (p Programs) command(library string) []string {
	if isPackage(library) {
		return p.packageCommand(library)
	}
	dir := p.dir(languageOf(library))
	switch languageOf(library) {
	case foreign.Go:
		return []string{filepath.Join(dir, "app")}
	case foreign.Python:
		return []string{p.installed("python/.venv/bin/python"), filepath.Join(dir, "app.py")}
	case foreign.Node:
		return []string{"node", filepath.Join(dir, "app.mjs")}
	case foreign.PHP:
		return []string{"php", filepath.Join(dir, "app.php")}
	}
	return javaCommand(p.classPath())
}

func javaCommand(classPath string) []string {
	return []string{
		"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx256m",
		"-cp", classPath, "App",
	}
}

func writeFile(path, text string) error {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return fmt.Errorf("prepare the rehearsal: %w", err)
	}
	return nil
}
