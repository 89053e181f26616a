package datadir

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/coordd/coordd/internal/advice"
)

// SetRetired records why no node may run on this directory until Unretire is called. Only the first
// reason is kept.
func (d *Dir) SetRetired(reason string) error {
	if d.Identity().Retired != "" {
		return nil
	}
	return d.change(func(identity *Identity) error {
		identity.Retired = cmp.Or(identity.Retired, reason)
		return nil
	})
}

// SetRolledBack retires the directory permanently, because it is an older copy. evidence continues
// a sentence whose subject is the directory.
func (d *Dir) SetRolledBack(evidence string) error {
	return d.change(func(identity *Identity) error {
		identity.Retired, identity.RolledBack = evidence, true
		return nil
	})
}

// SetSuspended records why the node grants nothing. An empty reason removes the record.
func (d *Dir) SetSuspended(reason string) error {
	return d.change(func(identity *Identity) error {
		identity.Suspended = reason
		return nil
	})
}

// Unretire undoes SetRetired and returns its reason, which is empty if the directory was not
// retired. It fails if path is not a data directory, is in use, or was rolled back.
func Unretire(path string) (reason string, err error) {
	dir := &Dir{path: path}
	// Locking creates a file, which must not appear in an unrelated directory.
	if _, found, err := readIdentity(dir.file(identityFile)); !found {
		return "", explain(path, cmp.Or(err, errors.New("it has no "+identityFile)))
	}
	if err := checkOwner(dir.file(identityFile)); err != nil {
		return "", explain(path, err)
	}
	if dir.lock, err = lockDirectory(dir.file(lockFile)); err != nil {
		return "", explain(path, err)
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	identity, _, err := readIdentity(dir.file(identityFile))
	if err != nil {
		return "", explain(path, err)
	}
	dir.identity.Store(&identity)
	reason = identity.Retired
	switch {
	case identity.RolledBack:
		return "", fmt.Errorf("%s %s. That cannot be undone; %s", path, reason, advice.ReplaceNode)
	case reason == "":
		return "", nil
	}
	return reason, dir.change(func(identity *Identity) error {
		identity.Retired = ""
		return nil
	})
}
