package poolcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/pools"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
)

// poolPolicy holds the flags of create and alter for warm hand-overs and load.
type poolPolicy struct {
	warmup, report options.Duration
	balance        options.Choice
	tolerance      options.Number
}

var poolPolicyFlags = []string{"warmup", "balance", "report", "tolerance"}

func (p *poolPolicy) declare(set *options.Set) {
	p.warmup = options.Duration{AtMost: command.MaxWarmup * time.Millisecond, AllowNothing: true}
	p.report = options.Duration{
		AtLeast: command.MinReport * time.Millisecond, AtMost: command.MaxReport * time.Millisecond,
		AllowNothing: true,
	}
	p.balance = options.Choice{Of: command.PoolBalanceRules}
	p.tolerance = options.Number{
		Value: command.DefaultTolerance, AtLeast: 1, AtMost: command.MaxTolerance,
	}
	set.Var(&p.warmup, "warmup",
		"create, alter: how long the next owner may prepare before a partition moves; 0 turns that off")
	set.Var(&p.balance, "balance",
		"create, alter: give workers equal counts of partitions (the default) or equal load")
	set.Var(&p.report, "report",
		"create, alter: time between load reports; 0 means 10s with --balance load, and otherwise none")
	set.Var(&p.tolerance, "tolerance",
		"create, alter: by how many percent a worker's load may exceed its share")
	set.WithoutVariables(poolPolicyFlags...)
}

// words returns the options of POOL.CREATE and POOL.ALTER for the flags that were given.
func (p *poolPolicy) words(set *options.Set) (words []string) {
	values := []string{
		fmt.Sprint(p.warmup.Value.Milliseconds()), p.balance.Value,
		fmt.Sprint(p.report.Value.Milliseconds()), p.tolerance.String(),
	}
	for i, flag := range poolPolicyFlags {
		if set.Given(flag) {
			words = append(words, strings.ToUpper(flag), values[i])
		}
	}
	return words
}

// policyPhrases describes the settings for warm-up and load that a pool uses.
func policyPhrases(pool pools.Pool) (phrases []string) {
	if pool.WarmupMs > 0 {
		phrases = append(phrases, "warm-up "+table.Span(ms(pool.WarmupMs)))
	}
	if pool.Balance == command.PoolBalanceRules[command.BalanceLoad] {
		phrases = append(phrases, fmt.Sprintf("balanced by load within %d%%", pool.Tolerance))
	}
	if pool.ReportMs > 0 {
		phrases = append(phrases, "load reports every "+table.Span(ms(pool.ReportMs)))
	}
	return phrases
}

// ignoredSettings has a line for each setting of a pool that some of its workers cannot follow.
func ignoredSettings(pool pools.Pool) (text string) {
	var ids []string
	for _, w := range pool.Workers {
		if w.Basic {
			ids = append(ids, w.ID)
		}
	}
	who := workerNames(ids)
	switch {
	case len(ids) > 0:
	case pool.BasicWorkers > 0: // The reply to a change of the settings lists no workers.
		who = table.Counted(pool.BasicWorkers, "worker")
	default:
		return ""
	}
	if pool.WarmupMs > 0 {
		text += who + " cannot prepare, and will get partitions without a warm-up\n"
	}
	if pool.Balance == command.PoolBalanceRules[command.BalanceLoad] {
		text += who + " cannot report load, and will be left out of balancing by load\n"
	} else if pool.ReportMs > 0 {
		text += who + " cannot report load\n"
	}
	return text
}

// policyReport is the part of pool show about warm-up and load. It is empty if a pool uses neither.
func policyReport(pool pools.Pool, paint bool) (text string) {
	if phrases := policyPhrases(pool); len(phrases) > 0 {
		text = "\n" + strings.Join(phrases, ", ") + "\n" + ignoredSettings(pool)
	}
	if pool.Preparing > 0 {
		text += fmt.Sprintf("next owners are preparing %s\n", table.Counted(pool.Preparing, "partition"))
	}
	var total int64
	for _, w := range pool.Workers {
		total += w.Load
	}
	if total == 0 {
		return text
	}
	ofMean := func(load int64) table.Cell {
		return table.Plain(fmt.Sprintf("%.2f", float64(load)*float64(len(pool.Workers))/float64(total)))
	}
	workers := table.New(paint, "WORKER", "LOAD/MIN", "OF MEAN")
	for _, w := range pool.Workers {
		workers.Row(table.Plain(clip(table.Printable(w.ID), workerWidth)),
			table.Plain(fmt.Sprint(w.Load)),
			ofMean(w.Load))
	}
	hottest := table.New(paint, "HOTTEST PARTITION", "OWNER", "LOAD/MIN", "OF MEAN WORKER")
	for _, hot := range pool.Hottest {
		hottest.Row(table.Number(hot.Partition),
			table.Plain(clip(table.Printable(hot.Worker), workerWidth)),
			table.Plain(fmt.Sprint(hot.Load)), ofMean(hot.Load))
	}
	return text + "\n" + workers.String() + "\n" + hottest.String()
}
