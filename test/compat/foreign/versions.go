package foreign

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// unlisted holds the versions of packages that no manifest pins: those from Debian 12, the
// older Redisson, and a gem.
var unlisted = map[string]string{
	"php-redis": "5.3.7", "php-symfony-lock": "5.4", "ruby-redis": "4.8.0", redisson3: "3.45.0",
	uniqueJobs: "7.1.33",
}

const redisson3 = "redisson-3"

// manifests gives each language's dependency file and a pattern for a version in it.
var manifests = map[Language]struct{ file, pattern string }{
	Go:     {"go.mod", `(?m)^\s*%s v(\S+)`},
	Python: {"workers/python/requirements.txt", `(?m)^%s==(\S+)`},
	Rust:   {"workers/rust/Cargo.toml", `%s = \{ version = "=([^"]+)`},
	Node:   {"workers/node/package.json", `"%s": "(?:npm:[a-z]+@)?([^"]+)"`},
	Java:   {"workers/java/pom.xml", `%s(?:\.version|</artifactId>\s*<version)>([^<]+)`},
}

// Version returns the installed version of the client's library, which its manifest pins.
func (w *Workshop) Version(client Client) (string, error) {
	if version := unlisted[client.Package]; version != "" {
		return version, nil
	}
	manifest, known := manifests[client.Language]
	if !known {
		return "", fmt.Errorf("the version of %s is unknown", client.Library)
	}
	content, err := os.ReadFile(filepath.Join(w.Module, filepath.FromSlash(manifest.file)))
	if err != nil {
		return "", err
	}
	pattern := regexp.MustCompile(fmt.Sprintf(manifest.pattern, regexp.QuoteMeta(client.Package)))
	found := pattern.FindSubmatch(content)
	if found == nil {
		return "", fmt.Errorf("%s does not list %s", manifest.file, client.Package)
	}
	return string(found[1]), nil
}
