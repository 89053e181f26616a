package resp

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport"
)

// backupNode returns a fixed backup.
type backupNode struct {
	transport.Admin
	state []byte
}

func (n backupNode) Backup(context.Context) (io.WriterTo, error) {
	return bytes.NewReader(n.state), nil
}

func TestBackupIsChunkedAndRequiresOperator(t *testing.T) {
	t.Parallel()
	state := bytes.Repeat([]byte("0123456789abcdef"), 40_000)
	d := openDoor(t, func(config *setup) {
		config.Admin = backupNode{config.Admin, state}
		config.Users = []access.User{
			{Name: "op", Passwords: []string{"p"}, Operator: true},
			{Name: "team", Passwords: []string{"p"}},
		}
	})
	team := d.dial()
	team.want("AUTH team p", "+OK")
	team.wantPrefix("COORDD.BACKUP", "-NOPERM this user has no permissions to run the '")
	operator := d.dial()
	operator.want("AUTH op p", "+OK")
	for range 2 { // the second backup starts from the beginning
		var got []byte
		for {
			chunk := operator.do("COORDD.BACKUP").Text
			if len(chunk) == 0 {
				break
			}
			got = append(got, chunk...)
		}
		if !bytes.Equal(got, state) {
			t.Errorf("got a backup of %d bytes, want %d", len(got), len(state))
		}
	}
	operator.do("COORDD.BACKUP") // an unfinished backup must end with its connection
}
