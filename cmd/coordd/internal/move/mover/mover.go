package mover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// Mover acts on one move.
type Mover struct {
	Record  move.Record
	Cluster *client.Client
	// Coordd has the credentials for the nodes at Endpoints.
	Coordd    move.Server
	Endpoints []string
	Redis     move.Server
	// Window is how far back findings of proxies count.
	Window time.Duration
	// Allow lists hosts, addresses, users and client names that may bypass the proxies, and the
	// findings and silent proxies that the operator accepts.
	Allow []string
	// MaxPause bounds the time for which an attempt stops requests on moved names. A third of it is
	// for the proxies to pause, the rest for the last changes.
	MaxPause time.Duration
	// MaxClockDifference bounds the error of times that scripts have stored in values.
	MaxClockDifference time.Duration
	// Out receives a line for each step, and Progress one per second during long steps.
	Out, Progress io.Writer
}

// RetryError is a failed attempt that has left the serving side unchanged.
type RetryError struct{ Err error }

// Error implements error.
func (e *RetryError) Error() string { return e.Err.Error() + ". Nothing moved" }

// Unwrap returns the cause.
func (e *RetryError) Unwrap() error { return e.Err }

func (m *Mover) printf(format string, arguments ...any) {
	fmt.Fprintf(m.Out, format+"\n", arguments...)
}

func (m *Mover) dialRedis(ctx context.Context) (*move.Conn, map[string]string, error) {
	server := m.Redis
	server.Name = m.Record.Label() + "mover"
	return move.DialSource(ctx, server)
}

func (m *Mover) dial(ctx context.Context, side move.Side) (*move.Conn, error) {
	if side == move.Redis {
		conn, _, err := m.dialRedis(ctx)
		return conn, err
	}
	conn, err := endpoint.DialAny(ctx, m.Endpoints, endpoint.Options{
		User: m.Coordd.User, Password: m.Coordd.Password, TLS: m.Coordd.TLS,
		Database: m.Record.Database, Limits: move.Unlimited,
	})
	if err != nil {
		return nil, err
	}
	return &move.Conn{Conn: conn}, nil
}

// begin starts an attempt, which invalidates all earlier ones, and returns the record at its start.
func (m *Mover) begin(ctx context.Context) (move.Record, error) {
	reply, err := m.Cluster.Do(ctx, "MOVE.BEGIN", m.Record.Name)
	record := move.ParseRecord(reply)
	if err == nil && record.Created != m.Record.Created {
		err = fmt.Errorf("move %s was created again in the meantime", m.Record.Name)
	}
	return record, err
}

// Finish deletes the move. If Redis serves it, copies that an attempt has left in coordd are
// deleted first, because they would become ordinary keys.
func (m *Mover) Finish(ctx context.Context) error {
	proxies, err := m.proxies(ctx)
	switch {
	case err != nil:
		return err
	case len(proxies) > 0:
		return &RetryError{fmt.Errorf("%s still running, such as %s; point the programs at %s and "+
			"stop the proxies first", count(len(proxies), "proxy is", "proxies are"), proxies[0].ID,
			m.Record.Side.Title())}
	}
	record, err := m.begin(ctx)
	if err != nil {
		return err
	}
	if record.Side != move.Coordd {
		if err := m.clearCopies(ctx, record); err != nil {
			return err
		}
	} else if len(record.Pending) > 0 {
		return fmt.Errorf("the added prefixes %q are still in Redis; take or remove them first",
			record.Pending)
	}
	attempt := strconv.FormatInt(record.Attempt, 10)
	if _, err := m.Cluster.Do(ctx, "MOVE.DELETE", record.Name, attempt); err != nil {
		return err
	}
	m.printf("%s is finished; its names stay in %s.", record.Name, record.Side.Title())
	m.deleteCopy(ctx)
	_, err = m.Cluster.Do(ctx, "DEL", record.ReportsKey())
	return err
}

// deleteCopy removes the proxies' copy of the record from Redis, which may be gone already.
func (m *Mover) deleteCopy(ctx context.Context) {
	conn, err := m.dial(ctx, move.Redis)
	if err == nil {
		_, err = conn.Do(ctx, "DEL", m.Record.CopyKey())
		_ = conn.Close()
	}
	if err != nil {
		m.printf("the unused key %s remains in Redis: %v", m.Record.CopyKey(), err)
	}
}

func errNoSide(record move.Record) error {
	return fmt.Errorf("move %[1]s has no side since a restore; name the one that served last with "+
		"coordd move resolve %[1]s redis|coordd", record.Name)
}

// Resolve gives a restored move its side, without copying anything.
func (m *Mover) Resolve(ctx context.Context, side move.Side) error {
	a, err := m.newAttempt(ctx, move.Unknown, side)
	if err != nil {
		return err
	}
	defer a.close(ctx)
	if _, err := a.underPause(ctx, func(context.Context) error { return nil }); err != nil {
		return err
	}
	m.printf("%s is served by %s.", m.Record.Name, side.Title())
	return nil
}

// Take makes coordd serve the move.
func (m *Mover) Take(ctx context.Context, old OldAccess) error {
	if done, err := m.precheck(ctx, move.Coordd, false); done || err != nil {
		return err
	}
	if !old.LockedOut {
		if err := m.checkOldAccess(ctx, old); err != nil {
			return &RetryError{err}
		}
	}
	record, err := m.switchSide(ctx, m.Record.Side, move.Coordd)
	if err == nil {
		m.printf("%[1]s is served by coordd; new locks get tokens above %[2]d. "+
			"To return: coordd move back %[1]s", record.Name, record.Since)
	}
	return err
}

// Back makes Redis serve the move. withoutTokens accepts that clients lose their fencing tokens.
func (m *Mover) Back(ctx context.Context, withoutTokens bool) error {
	if done, err := m.precheck(ctx, move.Redis, withoutTokens); done || err != nil {
		return err
	}
	_, err := m.switchSide(ctx, move.Coordd, move.Redis)
	if err == nil {
		m.printf("%s is served by Redis, which has no fencing tokens.", m.Record.Name)
	}
	return err
}

// precheck refuses a switch that the status forbids. done means that the side is the wanted one.
func (m *Mover) precheck(ctx context.Context, to move.Side, withoutTokens bool) (bool, error) {
	switch {
	case m.Record.Side == to && (to == move.Redis || len(m.Record.Pending) == 0):
		m.printf("%s is already served by %s.", m.Record.Name, to.Title())
		return true, nil
	case m.Record.Side == move.Unknown:
		return false, errNoSide(m.Record)
	}
	status, err := m.Status(ctx)
	if err != nil {
		return false, &RetryError{err}
	}
	stops := 0
	for _, check := range status.Checks {
		if check.Blocks == BlocksTake && to == move.Coordd ||
			check.Blocks == BlocksBack && to == move.Redis && !withoutTokens ||
			check.Blocks == BlocksBoth {
			m.printf("%s", check)
			stops++
		} else if check.Warning && to == move.Coordd {
			m.printf("%s", check)
		}
	}
	if stops > 0 {
		return false, &RetryError{errors.New(count(stops, "check has", "checks have") + " failed")}
	}
	return false, nil
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
}
