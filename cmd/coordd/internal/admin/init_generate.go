package admin

import (
	"log/slog"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/coordd/coordd/internal/access"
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
		config := settings.config(c, node, c.join(i), keys)
		parsed, err := checkConfig(config)
		if err != nil {
			return options.Configf("%s: %s would not start: %v", f.path(settingsFile), node.Host, err)
		}
		if parsed.BootstrapExpect > 0 {
			f.bootstrapping = append(f.bootstrapping, node.Host)
		}
		if err := f.generateCertificates(node); err != nil {
			return err
		}
		duplicate := func(name, content string) {
			original, _ := f.read(name)
			if name == gossipKeyFile && c.Rotations[name] > 0 {
				original = ""
			}
			f.generate(output{
				name: nodeFile(node.Host, name), content: content, source: name,
				equivalent: original, secret: content,
			})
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
		former := settings.config(c, node, c.initialJoin(i), keys)
		f.generate(output{
			name: nodeFile(node.Host, configFile), content: header(settingsFile) + config,
			source: settingsFile, equivalent: config, secret: gossipKeyLine(keys),
			former: []string{header(settingsFile) + former, former},
		})
	}
	if c.Voters > 0 {
		if err := f.generateBundle(settings); err != nil {
			return err
		}
	}
	return f.generateClientFiles(settings, users)
}

func (f *folder) generateClientFiles(s settings, users []access.User) error {
	c := f.record
	endpoints := s.addresses(c.hosts(), "redis")
	former := endpoints
	if c.Kubernetes {
		// The Service keeps a dead machine's pod for about a minute, and has no pod without a quorum.
		all := s.addresses(c.chartHosts(), "redis")
		former, endpoints = all[:1], all[1:1+listedPods]
		name := nodeFile(c.Founders[0], "server")
		if server := f.certificate(name); server != nil &&
			server.VerifyHostname(c.chartHosts()[1]) != nil {
			f.warnf("%s.pem lacks the pods' names, such as %s, so all clients get the Service",
				f.path(name), c.chartHosts()[1])
			endpoints = former
		}
		f.generateAppSecret(all[0], endpoints, userOfFile(appFile, users))
	}
	authority, err := filepath.Abs(f.path(clientsAuthority + ".pem"))
	for _, name := range []string{operatorFile, appFile} {
		user, listed := userOfFile(name, users), endpoints
		existing, _ := f.existingEnvironment(name)
		// Applications may pass the one address that earlier releases wrote to a Redis library.
		if name == appFile && len(endpoints) > len(former) &&
			slices.Contains(existing, "COORDD_ENDPOINTS="+former[0]) {
			listed = former
			f.notef("%s names the Service, so the Go client and the commands can lose locks when\n"+
				"a machine fails. Unless a Redis library takes its address from that file, delete it\n"+
				"and run coordd init again, which writes the pods' names.", f.path(name))
		}
		current := newEnvironment(listed, authority, user)
		earlier := []environment{current, newEnvironment(former, authority, user)}
		if host := c.redisHost(); name == appFile && host != "" {
			current = current.withRedisURL(redisURL(s.address(host, "redis"), user))
		}
		f.generateEnvironment(name, current, earlier)
	}
	// Nodes do not use the optional files, so a comparison with the nodes does not need them.
	if !c.Kubernetes && c.Voters == 0 && !f.keepFormer {
		f.generateOptionalFiles(s, users, func(user access.User) environment {
			variables := newEnvironment(endpoints, authority, user)
			if host := c.redisHost(); host != "" {
				return variables.withRedisURL(redisURL(s.address(host, "redis"), user))
			}
			return variables
		})
	}
	return err
}

// redisURL returns the URL with which a Redis library reaches an address as a user.
func redisURL(address string, user access.User) string {
	login := url.UserPassword(user.Name, strings.Join(user.Passwords, ""))
	return (&url.URL{Scheme: "rediss", User: login, Host: address}).String()
}

// generateAppSecret writes a file for each key of the applications' Secret.
func (f *folder) generateAppSecret(service string, endpoints []string, user access.User) {
	password := strings.Join(user.Passwords, "")
	for _, key := range [][2]string{
		{"COORDD_ENDPOINTS", strings.Join(endpoints, ",")}, {redisURLVariable, redisURL(service, user)},
		{"COORDD_USER", user.Name}, {"COORDD_PASSWORD", password},
		{"COORDD_TLS_CA", appSecretMount + "/ca.pem"}, {"ca.pem", f.pair(clientsAuthority).Certificate},
	} {
		f.generate(output{name: f.record.appSecret() + "/" + key[0], content: key[1], source: usersFile})
	}
}

// readUsers returns the text of the users file, if a node would accept it.
func (f *folder) readUsers() (string, error) {
	if f.changeOf(usersFile) == nil {
		source := usersfile.Sources{File: f.path(usersFile)}
		if users, err := source.Read(resp.Catalog()); err != nil {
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
func userOfFile(name string, lines []access.User) (chosen access.User) {
	usual := map[string]string{operatorFile: "ops", appFile: "app"}[name]
	for _, user := range lines {
		if user.Operator == (name == operatorFile) && !user.Reader &&
			(chosen.Name == "" || user.Name == chosen.Name || user.Name == usual) {
			chosen = user
		}
	}
	return chosen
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
