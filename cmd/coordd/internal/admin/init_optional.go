package admin

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/access"
)

// The optional files are for machines that run no node. Directories of earlier releases may have
// the operator's own files under these names, so a conflict is only a warning.
const (
	prometheusFile      = "prometheus.yml"
	metricsPasswordFile = "metrics.password"
	haproxyFile         = "haproxy.cfg"
	userEnvDir          = "user-env"
)

// safeFileName matches the names of users that can be part of a file name on every system.
var safeFileName = regexp.MustCompile(`^\w[\w.@+-]{0,199}$`)

func isUserEnvFile(name string) bool {
	return path.Dir(name) == userEnvDir && path.Ext(name) == ".env"
}

func isOptionalFile(name string) bool {
	return name == prometheusFile || name == metricsPasswordFile || name == haproxyFile ||
		isUserEnvFile(name)
}

// generateOptionalFiles brings the optional files up to date, and deletes those that are no longer
// needed. environmentOf returns the variables of a user.
func (f *folder) generateOptionalFiles(
	s settings, users []access.User, environmentOf func(access.User) environment,
) {
	wanted := f.userEnvironments(users, environmentOf)
	scraper, caveat := metricsUser(users), ""
	if slices.ContainsFunc(f.record.hosts(), func(host string) bool {
		return s.of(host)["tls-client-ca"] != nil
	}) {
		caveat = "# The nodes have tls-client-ca, so add a client certificate to your copy.\n"
	}
	if config := s.prometheusConfig(f.record, scraper.Name); config != "" {
		wanted[prometheusFile] = caveat + config
		if len(scraper.Passwords) > 0 {
			wanted[metricsPasswordFile] = scraper.Passwords[0] + "\n"
		}
	}
	if config := s.haproxyConfig(f.record); config != "" {
		wanted[haproxyFile] = caveat + config
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		f.generateOptional(name, wanted[name])
	}
	for _, name := range slices.Sorted(maps.Keys(f.record.Written)) {
		if isOptionalFile(name) && wanted[name] == "" {
			f.removeOptional(name)
		}
	}
}

// withPasswords returns, for each user, the last line that has a password instead of a hash.
func withPasswords(lines []access.User) map[string]access.User {
	users := map[string]access.User{}
	for _, user := range lines {
		if len(user.Passwords) > 0 {
			users[user.Name] = user
		}
	}
	return users
}

// userEnvironments returns the names and contents of the files in userEnvDir.
func (f *folder) userEnvironments(
	lines []access.User, environmentOf func(access.User) environment,
) map[string]string {
	users := withPasswords(lines)
	delete(users, userOfFile(operatorFile, lines).Name)
	delete(users, userOfFile(appFile, lines).Name)
	_, syntax := f.existingEnvironment(appFile)
	files, taken := map[string]string{}, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		// Some file systems ignore case, and IsLocal rejects the device names of Windows.
		folded := strings.ToLower(name)
		if !safeFileName.MatchString(name) || !filepath.IsLocal(name) || taken[folded] {
			f.warnf("the user %q gets no file in %s, because that name is not safe for a file",
				name, f.path(userEnvDir))
			continue
		}
		taken[folded] = true
		files[path.Join(userEnvDir, name+".env")] = environmentOf(users[name]).text(syntax)
	}
	return files
}

// generateOptional writes a file, unless the operator has written or edited it.
func (f *folder) generateOptional(name, content string) {
	first, _, _ := strings.Cut(name, "/")
	if indexOfHost(f.record.hosts(), first) >= 0 {
		f.warnf("%s is not written, because a node is called %s", f.path(name), first)
		return
	}
	existing, err := os.ReadFile(f.path(name))
	_, linkErr := os.Lstat(f.path(name)) // a link to a missing file is the operator's too
	written, isOurs := f.record.Written[name]
	switch {
	case err == nil && string(existing) == content:
		f.record.Written[name] = digest(content)
	case errors.Is(linkErr, fs.ErrNotExist), err == nil && digest(string(existing)) == written:
		f.optional = append(f.optional, change{name, content})
	case err != nil:
		f.warnf("%s is not written: %v", f.path(name), err)
	case !isOurs:
		f.warnf("%s is not from coordd init, and is kept; move it away to get the generated one",
			f.path(name))
	case written != digest(content):
		f.warnf("%s was edited, and is kept although it is out of date; delete it, and run this "+
			"command again", f.path(name))
	}
}

// removeOptional deletes a file that an earlier run has written, unless it was edited since.
func (f *folder) removeOptional(name string) {
	existing, err := os.ReadFile(f.path(name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		delete(f.record.Written, name)
	case err == nil && digest(string(existing)) == f.record.Written[name]:
		f.optional = append(f.optional, change{name: name})
	default:
		f.warnf("%s is no longer needed, but was edited; delete it yourself", f.path(name))
	}
}

// writeOptionalFiles makes and records the changes of optional files. A failure is only a warning,
// and the next run tries again: it must not keep a change, such as a removed user, from the nodes.
func (f *folder) writeOptionalFiles() {
	for _, c := range f.optional {
		if c.content == "" {
			if err := os.Remove(f.path(c.name)); err != nil {
				f.warnf("%s is no longer needed, but is not deleted: %v", f.path(c.name), err)
				continue
			}
			delete(f.record.Written, c.name)
			continue
		}
		if err := replaceFile(f.path(c.name), c.content); err != nil {
			f.warnf("%s is not written: %v", f.path(c.name), err)
			continue
		}
		f.record.Written[c.name] = digest(c.content)
	}
}

// optionalFileSteps says where the optional files belong.
func (f *folder) optionalFileSteps(s *steps) {
	has := func(name string) bool { return f.record.Written[name] != "" }
	for name := range f.record.Written {
		if isUserEnvFile(name) {
			s.sayf("Further users have files like %s in %s.", appFile, f.path(userEnvDir))
			break
		}
	}
	if has(haproxyFile) {
		s.sayf("HAProxy needs the current %s, and nodes with shutdown-delay = \"5s\";\n"+
			"see docs/operations/deploy.md#load-balancer.", f.path(haproxyFile))
	}
	if has(prometheusFile) {
		s.sayf("Prometheus needs the current %s and the files that it names;\n"+
			"see docs/operations/deploy.md#prometheus.", f.path(prometheusFile))
	}
}
