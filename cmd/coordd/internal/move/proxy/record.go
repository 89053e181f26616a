package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/internal/durable"
	"github.com/coordd/coordd/transport/resp/wire"
)

// recordTimeout is how long a proxy that has a record file waits for the cluster at its start.
const recordTimeout = 500 * time.Millisecond

// ErrNoCopy means that a proxy cannot tell whether its record file lacks added prefixes.
var ErrNoCopy = errors.New("no current copy of the move's record was found in Redis")

// StartRecord returns the move from the first node that answers, or saved if none does in time; see
// Config.RecordFromFile. It fails if the cluster has no such move, or refuses the credentials.
func StartRecord(
	ctx context.Context, cluster client.Options, saved move.Record,
) (record move.Record, fromFile bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	type result struct {
		reply wire.Value
		err   error
	}
	results := make(chan result, len(cluster.Endpoints))
	for _, address := range cluster.Endpoints {
		go func() {
			conn, err := move.Server{
				Address: address, TLS: cluster.TLS, User: cluster.Username, Password: cluster.Password,
			}.Dial(ctx, wire.RESP3)
			var reply wire.Value
			if err == nil {
				reply, err = conn.Do(ctx, "MOVE.INFO", saved.Name)
				_ = conn.Close()
			}
			results <- result{reply, err}
		}()
	}
	for range cluster.Endpoints {
		switch r := <-results; {
		case move.Refused(r.err):
			return saved, false, r.err
		case r.err == nil && r.reply.Type == wire.Map:
			return move.ParseRecord(r.reply), false, nil
		case r.err == nil:
			return saved, false, fmt.Errorf("%w as %q", move.ErrNoMove, saved.Name)
		}
	}
	return saved, true, nil
}

// LoadRecord reads the named move from a record file.
func LoadRecord(path, name string) (move.Record, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return move.Record{}, err
	}
	return move.DecodeRecord(content, name)
}

// SaveRecord replaces a record file, unless it has the same move and prefixes already.
func SaveRecord(path string, record move.Record) error {
	if old, err := LoadRecord(path, record.Name); err == nil && old.Created == record.Created &&
		old.Revision == record.Revision {
		return nil
	}
	content, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return durable.Replace(path, ".new", 0o600, durable.Content(content))
}
