package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// ErrSessionInUse is returned if another running process uses the session file.
var ErrSessionInUse = errors.New("another process uses the session of this file")

// sessionFileLockTimeout is how long to wait for an exiting process to release the session file.
const sessionFileLockTimeout = time.Second

// ResumeSession adopts the session that a previous process stored in the file at path, and returns
// the locks that the session holds, with their tokens. If there is no such session, or it has
// ended, ResumeSession opens a new one with the given options and stores it in the file. A process
// that restarts within the session's TTL therefore keeps its locks. Pending acquires of the
// previous process are canceled.
//
// The file contains the session's secret. It is created with mode 0600, and rejected if other users
// can access it. It stays locked while the session is in use, so a second process on the same
// machine gets [ErrSessionInUse]. Give each process its own path on a local disk. To pass the locks
// to the next process, call [Client.Close] without [Session.Close].
func (c *Client) ResumeSession(ctx context.Context, path string, options SessionOptions) (*Session,
	[]*Held, error) {
	file, err := openSessionFile(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	session, held, err := c.resume(ctx, file, options)
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	if !c.work(func() {
		<-session.ctx.Done()
		_ = file.Close() // it was synced when it was written
	}) {
		return nil, nil, errors.Join(ErrClosed, file.Close())
	}
	return session, held, nil
}

func (c *Client) resume(ctx context.Context, file *os.File, options SessionOptions) (*Session,
	[]*Held, error) {
	credentials, err := readCredentials(file)
	if err != nil {
		return nil, nil, err
	}
	if credentials != (Credentials{}) {
		session, held, err := c.adoptSession(ctx, credentials, options.RenewInterval)
		if !errors.Is(err, ErrLost) {
			return session, held, err
		}
	}
	session, err := c.OpenSession(ctx, options)
	if err != nil {
		return nil, nil, err
	}
	if err := writeCredentials(file, session.Credentials()); err != nil {
		return nil, nil, errors.Join(err, session.Close(ctx))
	}
	return session, nil, nil
}

// openSessionFile opens the file and locks it.
func openSessionFile(ctx context.Context, path string) (*os.File, error) {
	lockCtx, cancel := context.WithTimeout(ctx, sessionFileLockTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		file, err := lockSessionFile(path)
		if err == nil {
			return file, checkSessionFile(file)
		}
		if !errors.Is(err, ErrSessionInUse) || pause(lockCtx, attempt) != nil {
			return nil, fmt.Errorf("session file %s: %w", path, err)
		}
	}
}

// sessionFile is the JSON format of the session file.
type sessionFile struct {
	Session string `json:"session"`
	Secret  string `json:"secret"`
}

const maxSessionFileBytes = 4096

// readCredentials reads the credentials of the previous process. They are zero if the file is new.
// A file with any other content is rejected, because it would be overwritten.
func readCredentials(file *os.File) (Credentials, error) {
	text, err := io.ReadAll(io.LimitReader(file, maxSessionFileBytes))
	if err != nil {
		return Credentials{}, fmt.Errorf("session file: %w", err)
	}
	if len(bytes.Trim(text, "\x00")) == 0 { // a power failure may leave zeros
		return Credentials{}, nil
	}
	var stored sessionFile
	err = json.Unmarshal(text, &stored)
	if err != nil || stored.Session == "" || stored.Secret == "" {
		return Credentials{}, fmt.Errorf("session file %s: not a session file; "+
			"remove it or use another path", file.Name())
	}
	return Credentials(stored), nil
}

func writeCredentials(file *os.File, credentials Credentials) error {
	text, err := json.Marshal(sessionFile(credentials))
	if err == nil {
		err = file.Truncate(0)
	}
	if err == nil {
		_, err = file.WriteAt(append(text, '\n'), 0)
	}
	if err == nil {
		err = file.Sync()
	}
	if err != nil {
		return fmt.Errorf("session file: %w", err)
	}
	return nil
}
