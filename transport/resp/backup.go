package resp

import (
	"context"
	"errors"
	"io"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// backupChunkBytes is the size of each reply of a backup, except the last two.
const backupChunkBytes = 256 << 10

// backUp returns the next chunk of the connection's backup, and starts a backup if necessary. An
// empty chunk marks the end.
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
	chunk := make([]byte, backupChunkBytes)
	count, err := io.ReadFull(c.backup, chunk)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		_ = c.backup.Close()
		c.backup = nil
		if !errors.Is(err, io.EOF) {
			c.reply(errorf("the backup failed: %s", err))
			return
		}
	}
	c.reply(command.Bulk(chunk[:count]))
}

// beginBackup starts writing the state into a pipe, which is closed when the connection ends.
func (c *connection) beginBackup() error {
	ctx, cancel := context.WithTimeout(c.ctx, operatorPatience)
	defer cancel()
	state, err := c.server.native.Admin().Backup(ctx)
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
