package mover

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

const (
	// labelTime is how long a proxy may take to label a connection that it has opened.
	labelTime = 400 * time.Millisecond
	// sampleTime is how long connections are sampled while some end before they are seen.
	sampleTime = 2 * time.Second
)

// setupCommands are those that a connection of a proxy may have sent before it has its label.
var setupCommands = []string{
	"NULL", "auth", "hello", "select", "client", "reset", "ping", "quit", "info", "command",
}

// bypassing lists the connections that have no label and are not allowed. One that has run a data
// command counts at once, and any other if it stays. unseen counts the connections that came and
// went between two samples.
func (m *Mover) bypassing(
	ctx context.Context, redis *move.Conn,
) (found []move.Client, unseen int, err error) {
	firstSeen, before := map[string]time.Time{}, 0
	for began := time.Now(); ; {
		asked := time.Now()
		info, err := redis.Info(ctx, "stats")
		if err != nil {
			return nil, 0, err
		}
		clients, err := redis.Clients(ctx)
		if err != nil {
			return nil, 0, err
		}
		accepted, _ := strconv.Atoi(info["total_connections_received"])
		if len(firstSeen) == 0 {
			before = accepted - len(clients)
		}
		undecided := false
		for _, c := range clients {
			firstSeen[c.ID] = cmp.Or(firstSeen[c.ID], time.Now())
			name, _, _ := strings.Cut(c.LastCommand, "|")
			switch {
			case strings.HasPrefix(c.Name, m.Record.Label()) || m.allowed(c):
			case !slices.Contains(setupCommands, name) || asked.Sub(firstSeen[c.ID]) >= labelTime:
				found = append(found, c)
			default:
				undecided = true
			}
		}
		unseen = max(0, accepted-before-len(firstSeen))
		if spent := asked.Sub(began); len(found) > 0 || spent >= sampleTime ||
			spent >= labelTime && !undecided && unseen == 0 {
			return found, unseen, nil
		}
		// CLIENT LIST is slow with many clients, so it gets at most a fifth of Redis' time.
		time.Sleep(max(time.Millisecond, 4*time.Since(asked)))
	}
}
