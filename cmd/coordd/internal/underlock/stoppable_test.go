//go:build unix

package underlock

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestSetUserIDCommandOfAnotherUserIsRefused(t *testing.T) {
	owner, other := os.Geteuid(), os.Geteuid()+1
	for name, c := range map[string]struct {
		mode    fs.FileMode
		user    int
		onLost  OnLost
		refused bool
	}{
		"another user":          {fs.ModeSetuid, other, Term, true},
		"another user, killing": {fs.ModeSetuid, other, Kill, true},
		"never stopped":         {fs.ModeSetuid, other, Ignore, false},
		"its owner":             {fs.ModeSetuid, owner, Term, false},
		"root":                  {fs.ModeSetuid, 0, Term, false},
		"ordinary program":      {0, other, Term, false},
	} {
		path := filepath.Join(t.TempDir(), "program")
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, c.mode|0o700)); err != nil {
			t.Fatal(err)
		}
		err := checkStoppable(Job{Path: path, Schedule: Schedule{OnLost: c.onLost}}, c.user)
		if _, refused := errors.AsType[*StartError](err); refused != c.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
