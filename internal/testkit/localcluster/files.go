package localcluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Files is a directory of coordd init.
type Files struct {
	// Dir is an absolute path.
	Dir string
	// App and Operator have the settings of app.env and operator.env.
	App, Operator Login

	binary string
}

// HasInit reports whether a build of coordd has the command init.
func HasInit(ctx context.Context, binary string) bool {
	output, err := exec.CommandContext(ctx, binary, "init", "--help").CombinedOutput()
	return err == nil && strings.Contains(string(output), "coordd init")
}

// Init runs coordd init for the directory dir, with further arguments such as the hosts.
func Init(ctx context.Context, binary, dir string, arguments ...string) (*Files, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	f := &Files{Dir: dir, binary: binary}
	if err := f.Update(ctx, arguments...); err != nil {
		return nil, err
	}
	if f.App, err = ReadLogin(filepath.Join(dir, "app.env")); err != nil {
		return nil, err
	}
	f.Operator, err = ReadLogin(filepath.Join(dir, "operator.env"))
	return f, err
}

// FirstHosts returns the hosts for [Init], which needs an odd number. Of an even number it leaves
// out the last, which [Files.Update] can add.
func FirstHosts[H any](hosts []H) []H {
	if len(hosts) > 0 && len(hosts)%2 == 0 {
		return hosts[:len(hosts)-1]
	}
	return hosts
}

// Update runs coordd init again, for example to add a host. It does not change App and Operator.
func (f *Files) Update(ctx context.Context, arguments ...string) error {
	arguments = slices.Concat([]string{"init", "--dir", f.Dir}, arguments)
	if output, err := exec.CommandContext(ctx, f.binary, arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("coordd init: %w\n%s", err, output)
	}
	return nil
}

// placeSettings matches the lines of a configuration that say where a node is, and with which
// others it forms a cluster.
var placeSettings = regexp.MustCompile(`(?m)^(data-dir|join|bootstrap-expect|[a-z-]+-addr) = .*\n`)

// Config writes a copy of a host's coordd.toml that finds its users and certificates in Dir, and
// returns the value for --config. The caller must also give --data-dir.
func (f *Files) Config(host string) (path string, err error) {
	return f.copyConfig(host, func(text string) string { return text })
}

// ConfigForPlace is like [Files.Config] for a node that does not listen at the usual ports of its
// host. The copy lacks bootstrap-expect and the settings that [Place.Serve] gives as flags.
func (f *Files) ConfigForPlace(host string) (path string, err error) {
	return f.copyConfig(host, func(text string) string {
		return placeSettings.ReplaceAllString(text, "")
	})
}

func (f *Files) copyConfig(host string, edit func(string) string) (path string, err error) {
	dir := filepath.Join(f.Dir, host)
	text, err := os.ReadFile(filepath.Join(dir, "coordd.toml"))
	if err != nil {
		return "", err
	}
	path = dir + ".toml"
	installed := strings.ReplaceAll(edit(string(text)), "/etc/coordd", dir)
	return path, os.WriteFile(path, []byte(installed), 0o600)
}

// Certificate returns the certificate and key of a host's Redis and HTTP ports.
func (f *Files) Certificate(host string) (tls.Certificate, error) {
	path := filepath.Join(f.Dir, host, "server")
	return tls.LoadX509KeyPair(path+".pem", path+".key")
}

// ReadLogin reads app.env or operator.env, as any release has written it.
func ReadLogin(path string) (Login, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Login{}, err
	}
	values := map[string]string{}
	for line := range strings.Lines(string(text)) {
		// Releases up to 0.7 begin each assignment with "export".
		name, value, _ := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		values[name] = strings.Trim(value, "'\n")
	}
	return NewLogin(values["COORDD_TLS_CA"], values["COORDD_USER"], values["COORDD_PASSWORD"])
}

// NewLogin returns the login of a user at nodes whose authority is in the file ca.
func NewLogin(ca, user, password string) (Login, error) {
	authority, err := os.ReadFile(ca)
	if err != nil {
		return Login{}, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	if !config.RootCAs.AppendCertsFromPEM(authority) {
		return Login{}, errors.New(ca + " contains no certificate")
	}
	web := &http.Client{
		Timeout: httpClient.Timeout, Transport: &http.Transport{TLSClientConfig: config.Clone()},
	}
	return Login{TLS: config, CA: ca, User: user, Password: password, web: web}, nil
}
