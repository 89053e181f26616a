package resp

import (
	"context"
	"errors"
	"io"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/native"
)

// backupPiece is how many bytes of a backup one answer has, except the last two.
const backupPiece = 256 << 10

// backUp answers the next piece of the backup that this connection takes, and begins one when none
// is under way.
func (c *connection) backUp([][]byte) {
	if !c.mayOperate("coordd.backup") {
		return
	}
	if c.backup == nil {
		if err := c.beginBackup(); err != nil {
			c.reply(native.Refusal(err))
			return
		}
	}
	piece := make([]byte, backupPiece)
	count, err := io.ReadFull(c.backup, piece)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		_ = c.backup.Close()
		c.backup = nil
		if !errors.Is(err, io.EOF) {
			c.reply(errorf("the backup cannot go on: %s", err))
			return
		}
	}
	c.reply(command.Bulk(piece[:count]))
}

// beginBackup has the state written into a pipe, for as long as the connection lives.
func (c *connection) beginBackup() error {
	node := c.server.optional.backer
	if node == nil {
		return transport.Errorf(command.CodeGeneric, "this node gives no backups")
	}
	ctx, cancel := context.WithTimeout(c.ctx, operatorPatience)
	defer cancel()
	state, err := node.Backup(ctx)
	if err != nil {
		return err
	}
	reader, writer := io.Pipe()
	c.backup = reader
	c.helpers.Go(func() {
		defer context.AfterFunc(c.life, func() { _ = reader.Close() })()
		_, err := state.WriteTo(writer)
		_ = writer.CloseWithError(err)
	})
	return nil
}
