package poolcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/pools"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
)

func (r *poolRequest) list(ctx context.Context, _ []string) error {
	answer, err := r.do(ctx, "POOL.LIST")
	if err != nil {
		return err
	}
	all := []pools.Pool{}
	for _, element := range answer.Elements {
		all = append(all, pools.ReadPool(element))
	}
	return r.Show(all, func() string {
		if len(all) == 0 {
			return "there is no pool; make one with coordd pool create POOL\n"
		}
		return poolList(all, r.Env.Color())
	})
}

// poolList has a column of problems only if some pool has one.
func poolList(all []pools.Pool, paint bool) string {
	header := []string{
		"NAME", "PARTITIONS", "WORKERS", "OWNED", "MOVING", "FREE", "OVERDUE", "VERSION",
	}
	if slices.ContainsFunc(all, func(pool pools.Pool) bool { return problems(pool) != "" }) {
		header = append(header, "PROBLEMS")
	}
	rows := table.New(paint, header...)
	for _, pool := range all {
		cells := []table.Cell{
			table.Text(pool.Name), table.Number(pool.Partitions), table.Number(pool.WorkersTotal),
			table.Number(pool.Owned), table.Number(pool.Moving()), freeCell(pool), overdueCell(pool),
			table.Number(int(pool.Version)), table.Bad(problems(pool)),
		}
		rows.Row(cells[:len(header)]...)
	}
	return rows.String()
}

// freeCell marks partitions that nobody serves.
func freeCell(pool pools.Pool) table.Cell {
	if pool.Free > 0 {
		return table.Bad(fmt.Sprint(pool.Free))
	}
	return table.Number(pool.Free)
}

func overdueCell(pool pools.Pool) table.Cell {
	if pool.Overdue > 0 {
		return table.Bad(fmt.Sprint(pool.Overdue))
	}
	return table.Number(pool.Overdue)
}

// poolView is what --json writes of one pool.
type poolView struct {
	pools.Pool
	Table []pools.Partition `json:"table,omitempty"`
}

func (r *poolRequest) showPool(ctx context.Context, words []string) error {
	answer, err := r.do(ctx, "POOL.INFO", words[0])
	if err != nil {
		return err
	}
	view := poolView{Pool: pools.ReadPool(answer)}
	worker := r.worker.Value
	isWorker := func(w pools.Worker) bool { return w.ID == worker }
	if r.Given("worker") && !slices.ContainsFunc(view.Workers, isWorker) {
		return fmt.Errorf("pool %s has no worker %s; coordd pool show lists its workers",
			table.Printable(words[0]), table.Printable(worker))
	}
	listPartitions := r.table || worker != ""
	if listPartitions {
		if answer, err = r.do(ctx, "POOL.TABLE", words[0]); err != nil {
			return err
		}
		view.Table = slices.DeleteFunc(pools.ReadPartitions(answer),
			func(p pools.Partition) bool { return worker != "" && p.Owner != worker })
	}
	return r.Show(view, func() string {
		paint := r.Env.Color()
		text := poolHead(view.Pool, paint)
		if len(view.Workers) > 0 {
			text += "\n" + workerBars(view.Pool, paint)
		}
		text += failureReport(view.Pool, r.wide, paint)
		text += policyReport(view.Pool, paint)
		if r.wide && len(view.Workers) > 0 {
			text += "\n" + workerDetails(view.Pool, paint)
		}
		if listPartitions {
			text += "\n" + partitionTable(view.Table, paint)
		}
		return text
	})
}

// poolHead is the ring with what there is to say about the whole pool beside it.
func poolHead(pool pools.Pool, paint bool) string {
	facts := poolFacts(pool)
	above := 2 // the first fact stands on this line of the ring
	var out strings.Builder
	for i, line := range pool.Ring(paint) {
		if fact := i - above; fact >= 0 && fact < len(facts) && facts[fact] != "" {
			line += "   " + facts[fact]
		}
		out.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return out.String()
}

// poolFacts are lines of at most fifty characters.
func poolFacts(pool pools.Pool) []string {
	facts := []string{
		clip("pool "+table.Printable(pool.Name), factWidth),
		fmt.Sprintf("incarnation %s, version %d", pool.Incarnation, pool.Version),
		"",
		fmt.Sprintf("%s, %s", table.Counted(pool.Partitions, "partition"),
			table.Counted(pool.WorkersTotal, "worker")),
		fmt.Sprintf("%d owned, %d free (.)", pool.Owned, pool.Free),
	}
	if pool.Moving() > 0 {
		facts = append(facts, fmt.Sprintf("%d move (small letters): %d asked for,", pool.Moving(), pool.Draining), fmt.Sprintf("  %d wait for their turn, %d are overdue", pool.Waiting, pool.Overdue))
	}
	if id, of := pool.Fullest(); id != "" {
		facts = append(facts, fmt.Sprintf("fullest: %s, %.2f times its share",
			clip(table.Printable(id), 20), of))
	}
	if pool.RebalanceInMs > 0 {
		facts = append(facts, "next rebalance in "+table.Span(ms(pool.RebalanceInMs)))
	}
	return append(facts, "zones "+pool.Zones+", debounce "+table.Span(ms(pool.DebounceMs))+", drain "+
		table.Span(ms(pool.DrainMs)))
}

// The widths that make everything fit into 80 columns.
const (
	factWidth   = 50
	workerWidth = 22
	barWidth    = 18
)

// workerBars is a row for each worker: its mark in the ring, what it has, and a bar of it.
func workerBars(pool pools.Pool, paint bool) string {
	rows := table.New(paint, " ", "WORKER", "STATE", "OWNS", "GIVES", "GETS", "KEEPS # GIVES - GETS +")
	scale := pool.Scale()
	for place, w := range pool.Workers {
		bar := w.Bar(scale, barWidth)
		rows.Row(table.Painted(pools.Escape(place), pools.Mark(place)),
			table.Plain(clip(table.Printable(w.ID), workerWidth)), workerState(w), table.Number(w.Owned),
			table.Number(w.Gives()), table.Number(w.Gets()), table.Painted(pools.Escape(place), bar))
	}
	return rows.String()
}

func workerState(w pools.Worker) table.Cell {
	if w.Status == "active" {
		return table.Good(w.Status)
	}
	return table.Bad(w.Status)
}

func workerDetails(pool pools.Pool, paint bool) string {
	rows := table.New(paint, "WORKER", "ZONE", "WEIGHT", "MEMBER FOR", "PLACE KEPT", "EPOCH", "SESSION", "ADDRESS")
	for _, w := range pool.Workers {
		rows.Row(table.Text(w.ID), table.Text(w.Zone), table.Number(int(w.Weight)),
			table.Plain(table.Span(ms(w.MemberMs))), table.SpanCell(ms(w.ReservedForMs)),
			table.Plain(w.Epoch),
			table.Plain(w.Session), table.Text(w.Address))
	}
	return rows.String()
}

func partitionTable(partitions []pools.Partition, paint bool) string {
	rows := table.New(paint, "PARTITION", "OWNER", "TOKEN", "STATE")
	for _, p := range partitions {
		token := table.Plain(p.Token)
		if p.Token == "0" {
			token = table.Plain("")
		}
		rows.Row(table.Number(p.Partition), table.Text(p.Owner), token,
			partitionState(p.State, p.Parked))
	}
	return rows.String()
}

func partitionState(state string, parked bool) table.Cell {
	if parked && state == "free" {
		return table.Bad("parked")
	}
	if state == "owned" {
		return table.Plain(state)
	}
	return table.Bad(state)
}

// clip shortens a text to so many characters, the last of which says so.
func clip(text string, width int) string {
	runes := []rune(text)
	if len(runes) <= width {
		return text
	}
	return string(runes[:width-1]) + "…"
}

func (r *poolRequest) explain(ctx context.Context, words []string) error {
	answer, err := r.do(ctx, "POOL.EXPLAIN", words[0], words[1])
	if err != nil {
		return err
	}
	e := pools.ReadExplanation(words[1], answer)
	return r.Show(e, func() string {
		rows := table.New(r.Env.Color(), "PARTITION", "OWNER", "TOKEN", "STATE", "TARGET", "ADDRESS")
		rows.Row(table.Number(e.Partition), table.Text(e.Owner),
			table.Plain(strings.TrimPrefix(e.Token, "0")), partitionState(e.State, e.Parked),
			table.Text(e.Target), table.Text(e.Address))
		text := rows.String() + "\n"
		for line := range strings.Lines(e.Text) {
			text += table.Printable(strings.TrimSuffix(line, "\n")) + "\n"
		}
		return text
	})
}

// namesFor are the names that may stand for an operand, behind the words before it.
func (r *poolRequest) namesFor(ctx context.Context, operand string, before []string) (names []string, err error) {
	if operand == "WORKER" {
		answer, err := r.do(ctx, "POOL.INFO", before[1])
		for _, worker := range pools.ReadPool(answer).Workers {
			names = append(names, worker.ID)
		}
		return names, err
	}
	answer, err := r.do(ctx, "POOL.LIST")
	for _, element := range answer.Elements {
		names = append(names, pools.ReadPool(element).Name)
	}
	return names, err
}
