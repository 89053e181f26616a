package poolcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/pools"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/poolcondition"
	"github.com/coordd/coordd/transport/resp/wire"
)

func (r *poolRequest) create(ctx context.Context, words []string) error {
	request := append([]string{"POOL.CREATE", words[0]}, r.settings.words(r.Set)...)
	return r.showSettings(r.doUnlessOutdated(ctx, request...))
}

func (r *poolRequest) alter(ctx context.Context, words []string) error {
	request := append([]string{"POOL.ALTER", words[0]}, r.settings.words(r.Set)...)
	return r.showSettings(r.do(ctx, request...))
}

// doUnlessOutdated is do for a command whose late copy could undo later changes.
func (r *poolRequest) doUnlessOutdated(
	ctx context.Context, words ...string,
) (answer wire.Value, err error) {
	poolcondition.Send(words, func(words []string) (code, current string) {
		answer, err = r.do(ctx, words...)
		refusal, refused := errors.AsType[wire.ReplyError](err)
		if !refused {
			return "", ""
		}
		code, _, _ = strings.Cut(string(refusal), " ")
		var details struct{ Current string }
		_, object := wire.SplitDetails([]byte(refusal))
		_ = json.Unmarshal(object, &details) // most refusals have none
		return code, details.Current
	})
	return answer, err
}

// showSettings shows the reply to a command that creates or changes a pool.
func (r *poolRequest) showSettings(answer wire.Value, err error) error {
	if err != nil {
		return err
	}
	pool := pools.ReadPool(answer)
	return r.Show(pool, func() string {
		return fmt.Sprintf("pool %s (incarnation %s) has %s; %s\n", table.Printable(pool.Name),
			pool.Incarnation, table.Counted(pool.Partitions, "partition"), settingsLine(pool)) +
			ignoredSettings(pool)
	})
}

// settingsLine tells the settings of a pool.
func settingsLine(pool pools.Pool) string {
	moves := "automatic"
	if pool.Moves > 0 {
		moves = strconv.FormatInt(pool.Moves, 10)
	}
	line := fmt.Sprintf("zones %s, debounce %s, drain %s, moves %s", pool.Zones,
		table.Span(ms(pool.DebounceMs)), table.Span(ms(pool.DrainMs)), moves)
	return strings.Join(append([]string{line}, policyPhrases(pool)...), ", ")
}

func ms(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// deletedView is what --json writes of a pool that was deleted.
type deletedView struct {
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`
}

func (r *poolRequest) delete(ctx context.Context, words []string) error {
	incarnation := r.incarnation.Value
	if incarnation == "" { // the one that is there now
		answer, err := r.do(ctx, "POOL.INFO", words[0])
		if err != nil {
			return err
		}
		incarnation = pools.ReadPool(answer).Incarnation
	}
	if _, err := r.doUnlessOutdated(ctx, "POOL.DELETE", words[0], incarnation); err != nil {
		return err
	}
	return r.Show(deletedView{words[0], incarnation}, func() string {
		return fmt.Sprintf("deleted pool %s (incarnation %s)\n", table.Printable(words[0]), incarnation)
	})
}

// pinnedView is what --json writes of a partition that was pinned.
type pinnedView struct {
	Pool      string `json:"pool"`
	Partition int    `json:"partition"`
	Worker    string `json:"worker"` // empty: it is pinned no more
}

func parsePartition(word string) (int, error) {
	partition, err := strconv.Atoi(word)
	if err != nil || partition < 0 {
		return 0, options.Usagef("%q is not the number of a partition; coordd pool explain POOL KEY "+
			"shows the partition of a key", word)
	}
	return partition, nil
}

func (r *poolRequest) pin(ctx context.Context, words []string) error {
	partition, err := parsePartition(words[1])
	if err != nil {
		return err
	}
	view := pinnedView{Pool: words[0], Partition: partition}
	if !r.off {
		view.Worker = words[2]
	}
	if _, err := r.do(ctx, "POOL.PIN", view.Pool, words[1], view.Worker); err != nil {
		return err
	}
	return r.Show(view, func() string {
		if r.off {
			return fmt.Sprintf("partition %d of %s is not pinned\n", partition, table.Printable(view.Pool))
		}
		return fmt.Sprintf("partition %d of %s goes to %s whenever that worker is a member\n", partition,
			table.Printable(view.Pool), table.Printable(view.Worker))
	})
}

// evictedView is what --json writes of a worker that was made to go.
type evictedView struct {
	Pool       string `json:"pool"`
	Worker     string `json:"worker"`
	Partitions int    `json:"partitions"` // that it owned
	Version    int64  `json:"version"`
	Now        bool   `json:"now"`  // they were given on at once
	Left       bool   `json:"left"` // it is a member no more
}

func (r *poolRequest) evict(ctx context.Context, words []string) error {
	view, err := r.makeLeave(ctx, words[0], words[1], r.now)
	if err != nil {
		return err
	}
	return r.Show(view, func() string {
		owned := table.Counted(view.Partitions, "partition")
		if view.Now {
			return fmt.Sprintf("evicted %s from %s; the %s that it owned are reassigned, and only "+
				"fencing tokens prevent conflicts\n", table.Printable(view.Worker), table.Printable(view.Pool),
				owned)
		}
		return fmt.Sprintf("%s will leave %s after handing over %s\n",
			table.Printable(view.Worker), table.Printable(view.Pool), owned)
	})
}

// makeLeave asks for an eviction.
func (r *poolRequest) makeLeave(ctx context.Context, pool, worker string, now bool) (evictedView, error) {
	request := []string{"POOL.EVICT", pool, worker, "REASON", r.reason.Value}
	if now {
		request = append(request, "NOW")
	}
	answer, err := r.doUnlessOutdated(ctx, request...)
	if err != nil {
		return evictedView{}, err
	}
	evicted := pools.ReadEvicted(answer)
	return evictedView{Pool: pool, Worker: worker, Partitions: evicted.Partitions, Version: evicted.Version, Now: now, Left: now}, nil
}

// drain asks for an eviction and waits until the worker has left.
func (r *poolRequest) drain(ctx context.Context, words []string) error {
	view, err := r.makeLeave(ctx, words[0], words[1], false)
	if err != nil {
		return err
	}
	if view.Partitions > 0 {
		fmt.Fprintf(r.Env.Stderr, "coordd: waiting until %s has handed over %s\n",
			table.Printable(view.Worker), table.Counted(view.Partitions, "partition"))
	}
	patience, cancel := context.WithTimeout(ctx, r.timeout.Value)
	defer cancel()
	owns, err := r.awaitEmpty(patience, view.Pool, view.Worker)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case patience.Err() != nil:
		if owns == 0 { // the timeout came before the first reply
			owns = view.Partitions
		}
		return cli.Fail(cli.ExitTemporary, fmt.Errorf("%s still owns %s of %s after %s; the handover "+
			"continues; see coordd pool show. If the worker is unresponsive, evict it with --now",
			table.Printable(view.Worker), table.Counted(owns, "partition"), table.Printable(view.Pool),
			r.timeout.Value))
	case err != nil:
		return err
	}
	view.Left = true
	return r.Show(view, func() string {
		return fmt.Sprintf("%s has handed over %s and left %s\n", table.Printable(view.Worker),
			table.Counted(view.Partitions, "partition"), table.Printable(view.Pool))
	})
}

// awaitEmpty waits until a worker is no member of the pool, or at least owns nothing: one whose place is kept owns nothing either. It tells how much it still owns.
func (r *poolRequest) awaitEmpty(ctx context.Context, name, worker string) (owns int, err error) {
	const block = time.Second // how long one question waits for news
	for {
		answer, err := r.do(ctx, "POOL.INFO", name)
		if err != nil {
			return owns, err
		}
		pool := pools.ReadPool(answer)
		if owns = pool.OwnedBy(worker); owns == 0 {
			return 0, nil
		}
		if _, err := r.do(ctx, "POOL.TABLE", name, "SINCE", fmt.Sprint(pool.Version), "INCARNATION", pool.Incarnation, "BLOCK", fmt.Sprint(block.Milliseconds())); err != nil {
			return owns, err
		}
	}
}
