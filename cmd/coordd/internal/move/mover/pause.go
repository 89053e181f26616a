package mover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// underPause takes the move's lock exclusively, calls last, and changes the side. An error is a
// *RetryError unless the outcome could not be learned.
func (a *attempt) underPause(
	ctx context.Context, last func(context.Context) error,
) (move.Record, error) {
	wait, hold := a.MaxPause/3, a.MaxPause-a.MaxPause/3
	waiting, cancel := context.WithTimeout(ctx, wait)
	held, err := a.session.Lock(waiting, a.record.Lock(), client.MaxHold(hold))
	cancel()
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = a.explainWait(ctx, wait)
	}
	if err != nil {
		return move.Record{}, &RetryError{err}
	}
	var record move.Record
	err = held.Do(ctx, func(ctx context.Context, token uint64) error {
		if err := last(ctx); err != nil {
			return err
		}
		request := []string{
			"MOVE.TAKE", a.record.Name, strconv.FormatInt(a.record.Attempt, 10),
			strconv.FormatUint(token, 10),
		}
		if !a.takesPending() {
			request[0] = "MOVE.FLIP"
			request = append(request, string(a.to))
		}
		reply, err := a.Cluster.Do(ctx, request...)
		_, answered := errors.AsType[*client.ServerError](err)
		record, a.mayHaveFlipped = move.ParseRecord(reply), !answered || !client.Definite(err)
		return err
	})
	if errors.Is(err, client.ErrLost) {
		err = fmt.Errorf("the last changes were not copied within %s; try again with less load, or "+
			"raise --max-pause", hold.Round(time.Millisecond))
	}
	switch {
	case a.succeeded(record):
		return record, nil
	case !a.mayHaveFlipped:
		return record, &RetryError{err}
	}
	return a.learnOutcome(ctx, err)
}

func (a *attempt) takesPending() bool {
	return a.to == move.Coordd && a.record.Side != move.Unknown && len(a.record.Pending) > 0
}

// succeeded reports whether the destination serves all keys that the attempt has copied.
func (a *attempt) succeeded(now move.Record) bool {
	left := func(prefix string) bool { return !now.ServedBy(move.Coordd, prefix) }
	return now.Side == a.to && (!a.takesPending() || !slices.ContainsFunc(a.record.Pending, left))
}

// learnOutcome settles a MOVE.FLIP without a reply. A new attempt makes sure that it cannot take
// effect later.
func (a *attempt) learnOutcome(ctx context.Context, cause error) (move.Record, error) {
	const timeout = 15 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	record, err := move.Read(ctx, a.Cluster, a.record.Name)
	if err == nil && !a.succeeded(record) && record.Attempt == a.record.Attempt {
		record, err = a.begin(ctx)
	}
	switch {
	case err != nil:
		return record, fmt.Errorf("the switch may or may not have happened (%w), and the proxies "+
			"follow either outcome; ask coordd move status %s", err, a.record.Name)
	case !a.succeeded(record):
		return record, &RetryError{cause}
	}
	return record, nil
}

// explainWait names a holder that did not release the move's lock. The other proxies have taken it
// again by now, so the one that did not is the oldest holder.
func (a *attempt) explainWait(ctx context.Context, wait time.Duration) error {
	wait = wait.Round(time.Millisecond)
	info, err := a.Cluster.Info(ctx, a.record.Lock())
	if err != nil || len(info.Holders) == 0 {
		return fmt.Errorf("the proxies did not pause within %s", wait)
	}
	holder := info.Holders[0]
	proxy, isProxy := strings.CutPrefix(holder.Client, a.record.Label())
	if !isProxy {
		return fmt.Errorf("%s is held by %s", a.record.Lock(), holder.Client)
	}
	return fmt.Errorf("proxy %s did not pause within %s; if it is dead, its permit ends in %s",
		proxy, wait, holder.Remaining.Round(100*time.Millisecond))
}
