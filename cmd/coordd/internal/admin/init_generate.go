package admin

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/usersfile"
	"github.com/coordd/coordd/transport/resp"
)

// header is the first line of a generated file that has comments.
func header(source string) string {
	return "# Do not edit. Change " + source + " in the directory of coordd init, and run it again.\n"
}

// generateAll derives every file from the record and the sources.
func (f *folder) generateAll() error {
	c := f.record
	settings, err := f.readSettings()
	if err != nil {
		return err
	}
	keys, err := f.gossipKeys()
	if err != nil {
		return err
	}
	plain, err := f.readUsers()
	if err != nil {
		return err
	}
	hashed, users := usersfile.HashPasswords(plain)
	for i, node := range c.Nodes {
		if err := f.generateCertificates(node.Host); err != nil {
			return err
		}
		duplicate := func(name, content string) {
			original, _ := f.read(name)
			if name == gossipKeyFile && c.Rotations[name] > 0 {
				original = ""
			}
			f.generate(output{nodeFile(node.Host, name), content, name, original, content})
		}
		duplicate(usersFile, header(usersFile)+hashed)
		duplicate(nodesAuthority+".pem", f.pair(nodesAuthority).Certificate)
		if c.Kubernetes {
			duplicate(clientsAuthority+".pem", f.pair(clientsAuthority).Certificate)
			duplicate(gossipKeyFile, strings.Join(keys, ","))
			f.generate(output{
				name: valuesFile, content: header(settingsFile) + settings.chartValues(c),
				source: settingsFile,
			})
			continue
		}
		// A node lists only earlier nodes and founders, so adding a node changes no other.
		join := c.hosts()[:min(max(i, len(c.Founders)), len(c.Nodes))]
		config := settings.config(c, node, join, keys)
		f.generate(output{
			nodeFile(node.Host, configFile), header(settingsFile) + config, settingsFile, config,
			gossipKeyLine(keys),
		})
	}
	hosts := c.hosts()
	if c.Kubernetes {
		hosts = c.chartHosts()[:1]
	}
	authority, err := filepath.Abs(f.path(clientsAuthority + ".pem"))
	for _, name := range []string{operatorFile, appFile} {
		content := environment(settings.addresses(hosts, "redis"), authority, userOfFile(name, users))
		f.generate(output{name: name, content: content, source: usersFile})
	}
	return err
}

// readUsers returns the text of the users file, if a node would accept it.
func (f *folder) readUsers() (string, error) {
	if f.changeOf(usersFile) == nil {
		source := usersfile.Sources{File: f.path(usersFile)}
		if users, err := source.Read(); err != nil {
			return "", err
		} else if len(users) == 0 {
			return "", options.Configf("%s: %v", source.File, usersfile.ErrNoUserLeft)
		}
		// Nodes get only hashes, so they cannot warn of a line that was meant differently.
		source.Warn(slog.New(slog.NewTextHandler(f.warnings, nil)))
	}
	return f.readText(usersFile)
}

// userOfFile returns the user for operator.env or app.env: ops or app, or else the first user of
// that role. Its last line counts, which has the new password during a rotation.
func userOfFile(name string, lines []resp.User) (chosen resp.User) {
	usual := map[string]string{operatorFile: "ops", appFile: "app"}[name]
	for _, user := range lines {
		if user.Operator == (name == operatorFile) && !user.Reader &&
			(chosen.Name == "" || user.Name == chosen.Name || user.Name == usual) {
			chosen = user
		}
	}
	return chosen
}

// environment returns the variables with which a user reaches the cluster. The password is empty
// if only its hash is known.
func environment(endpoints []string, authority string, user resp.User) string {
	var text strings.Builder
	for _, variable := range [][2]string{
		{"ENDPOINTS", strings.Join(endpoints, ",")}, {"TLS_CA", authority},
		{"USER", user.Name}, {"PASSWORD", strings.Join(user.Passwords, "")},
	} {
		fmt.Fprintf(&text, "export COORDD_%s=%s\n", variable[0], shellWord(variable[1]))
	}
	return text.String()
}

// shellWord quotes text for a POSIX shell.
func shellWord(text string) string {
	needsQuotes := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:,@", r)
	}
	if text != "" && !strings.ContainsFunc(text, needsQuotes) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
