package admin

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/serve"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/options"
)

// rotatable lists the values of --rotate.
var rotatable = []string{gossipKeyFile, nodesAuthority, clientsAuthority}

// The steps of a rotation. Nodes at two consecutive steps accept each other.
const (
	stepAccept = 1 + iota // the new secret is accepted too
	stepUse               // the new secret is used, and the old secret is still accepted
	stepFinish            // the old secret is gone
)

// nextSuffix marks the files of a new secret during its rotation.
const nextSuffix = "-next"

const settingsTemplate = `# Settings of "coordd serve". After a change, run "coordd init" again.

# For all nodes:
# election-timeout = "1s"

# For one machine, below all the others:
# ["10.0.0.1"]
# zone = "us-east-1a"
`

// secretFiles returns the names of the files of a secret.
func secretFiles(secret, suffix string) []string {
	if secret == gossipKeyFile {
		return []string{secret + suffix}
	}
	return []string{secret + suffix + ".key", secret + suffix + ".pem"}
}

func authoritySubject(name, cluster string) string {
	if name == nodesAuthority {
		return authority.NodesSubject(cluster)
	}
	return "coordd " + cluster
}

// createSecret makes a new gossip key or authority.
func (f *folder) createSecret(secret, suffix string) error {
	names := secretFiles(secret, suffix)
	if secret == gossipKeyFile {
		key := make([]byte, 32)
		_, _ = rand.Read(key) // it never fails
		f.put(names[0], base64.StdEncoding.EncodeToString(key))
		return nil
	}
	// A rotation must not make the files look new, because nodes tell a reinstall by their age.
	created := time.Now()
	if former := f.certificate(secret); former != nil && authority.CreatedAt(former).Before(created) {
		created = authority.CreatedAt(former)
	}
	pair, err := authority.NewSince(authoritySubject(secret, f.record.Name), created)
	f.put(names[0], pair.Key)
	f.put(names[1], pair.Certificate)
	return err
}

func (f *folder) missing(names ...string) string {
	for _, name := range names {
		if _, found := f.read(name); !found {
			return name
		}
	}
	return ""
}

// createSources makes the files from which all others are derived. It makes secrets only for a new
// cluster, because running nodes would refuse new ones.
func (f *folder) createSources() error {
	if f.missing(settingsFile) != "" && (f.isNew || f.record.Written[settingsFile] == "") {
		template := settingsTemplate
		if f.record.Voters > 0 { // all instances have the same settings
			template, _, _ = strings.Cut(template, "\n# For one machine")
		}
		f.put(settingsFile, template)
	}
	if f.isNew && f.missing(usersFile) != "" {
		f.put(usersFile, fmt.Sprintf("operator ops:%s\nuser app:%s\nreader metrics:%s\n",
			rand.Text(), rand.Text(), rand.Text()))
	}
	f.record.Written[settingsFile] = digest(settingsTemplate) // so that its loss is noticed
	needed := []string{settingsFile, usersFile}
	for _, secret := range rotatable {
		if f.isNew && f.missing(secretFiles(secret, "")...) != "" {
			if err := f.createSecret(secret, ""); err != nil {
				return err
			}
		}
		needed = append(needed, secretFiles(secret, "")...)
		if f.record.Rotations[secret] > 0 {
			needed = append(needed, secretFiles(secret, nextSuffix)...)
		}
	}
	if name := f.missing(needed...); name != "" && f.err == nil {
		return fmt.Errorf("%s is missing; restore it from a copy of the directory", f.path(name))
	}
	return f.err
}

// rotate takes one step in replacing a secret. Repeating a step changes nothing, so that a command
// that is run twice does not get ahead of the nodes.
func (f *folder) rotate(secret string, step int) error {
	last, known := f.record.Rotations[secret]
	if step == stepFinish {
		f.notef("The last rotation of %s is at its final step; --step 1 would begin another. Remove\n"+
			"the old secret from all that have a copy, such as trust stores or workers.", secret)
	}
	if known && last == 0 && step == stepFinish {
		f.deleted = append(f.deleted, secretFiles(secret, nextSuffix)...) // of an interrupted run
		return nil
	}
	if step != last && step != last+1 {
		return options.Usagef("the next step for %s is --step %d", secret, last+1)
	}
	names, nextNames := secretFiles(secret, ""), secretFiles(secret, nextSuffix)
	f.record.Rotations[secret] = step
	switch step {
	case stepAccept:
		current, _ := f.read(names[0])
		// An interrupted last step leaves the files of a secret that is already in use.
		if next, _ := f.read(nextNames[0]); next == current || f.missing(nextNames...) != "" {
			if err := f.createSecret(secret, nextSuffix); err != nil {
				return err
			}
		}
		if secret != gossipKeyFile {
			bundle, _ := f.read(names[1])
			if next, _ := f.read(nextNames[1]); !strings.Contains(bundle, next) {
				f.put(names[1], strings.TrimSpace(bundle)+"\n"+next)
			}
		}
	case stepFinish:
		for i, name := range names {
			next, _ := f.read(nextNames[i])
			f.put(name, next)
		}
		f.deleted = append(f.deleted, nextNames...)
		f.record.Rotations[secret] = 0
	}
	return nil
}

// gossipKeys returns the keys of the nodes. The first one encrypts.
func (f *folder) gossipKeys() (keys []string, err error) {
	names := []string{gossipKeyFile}
	switch f.record.Rotations[gossipKeyFile] {
	case stepAccept:
		names = []string{gossipKeyFile, gossipKeyFile + nextSuffix}
	case stepUse:
		names = []string{gossipKeyFile + nextSuffix, gossipKeyFile}
	}
	for _, name := range names {
		text, err := f.readText(name)
		if err != nil {
			return nil, err
		}
		found := strings.Fields(strings.ReplaceAll(text, ",", " "))
		if _, _, err := serve.ParseConfig(tomlLine("gossip-key", strings.Join(found, ","))); err != nil {
			return nil, options.Configf("%s: %v", f.path(name), err)
		}
		keys = append(keys, found...)
	}
	return keys, nil
}

// signer returns the authority that signs new certificates.
func (f *folder) signer(name string) (*authority.Authority, error) {
	if f.record.Rotations[name] == stepUse {
		name += nextSuffix
	}
	signer, err := authority.Parse(f.pair(name))
	if err != nil {
		return nil, fmt.Errorf("the authority %s cannot be used: %w", f.path(name), err)
	}
	return signer, nil
}

// pair returns the content of NAME.pem and NAME.key.
func (f *folder) pair(name string) (pair authority.Pair) {
	pair.Certificate, _ = f.read(name + ".pem")
	pair.Key, _ = f.read(name + ".key")
	return pair
}
