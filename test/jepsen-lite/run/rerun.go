package run

import (
	"regexp"
	"strconv"
	"strings"
)

// fromCheckout is the command that starts the harness in a checkout.
const fromCheckout = "go run ./test/jepsen-lite"

// Command returns the shell command that reruns the plan in a checkout.
func (p Plan) Command() string { return Place{}.Again(p) }

// Again returns the shell command that reruns the plan with the same programs.
func (p Place) Again(plan Plan) string {
	defaults := Default()
	words := []string{fromCheckout, "run"}
	if p.Typed != "" {
		words[0] = quoted(p.Typed)
	}
	add := func(differs bool, flag, value string) {
		if differs {
			words = append(words, flag, quoted(value))
		}
	}
	add(true, "--workload", strings.Join(plan.Workloads, ","))
	outside := len(plan.Endpoints) > 0
	add(outside, "--endpoints", strings.Join(plan.Endpoints, ","))
	add(len(plan.HTTPEndpoints) > 0, "--http-endpoints", strings.Join(plan.HTTPEndpoints, ","))
	add(plan.User != "", "--user", plan.User)
	add(plan.TLS.Authority != "", "--tls-ca", plan.TLS.Authority)
	add(plan.TLS.Certificate != "", "--tls-cert", plan.TLS.Certificate)
	add(plan.TLS.Key != "", "--tls-key", plan.TLS.Key)
	for _, command := range plan.NemesisCommands {
		add(true, "--nemesis-command", command)
	}
	add(!outside || len(plan.Nemeses) > 0, "--nemesis", strings.Join(plan.Nemeses, ","))
	add(!outside, "--nodes", strconv.Itoa(plan.Nodes))
	add(true, "--duration", plan.Duration.String())
	add(true, "--seed", strconv.FormatUint(plan.Seed, 10))
	add(plan.Clients != defaults.Clients, "--clients", strconv.Itoa(plan.Clients))
	add(plan.Holders != defaults.Holders, "--holders", strconv.Itoa(plan.Holders))
	add(plan.Release != "", "--release", plan.Release)
	add(plan.Fleet.Used(), "--fleet", strconv.Itoa(plan.Fleet.Connections))
	add(plan.Fleet.Waiters != 0, "--fleet-waiters", strconv.Itoa(plan.Fleet.Waiters))
	add(plan.TTL != defaults.TTL, "--ttl", plan.TTL.String())
	add(plan.Pool.Partitions != 0, "--partitions", strconv.Itoa(plan.Pool.Partitions))
	add(plan.Pool.EarlyEnd != 0, "--early-end", plan.Pool.EarlyEnd.String())
	words = append(words, plan.poolSwitches()...)
	add(plan.LogStore != defaults.LogStore, "--log-store", plan.LogStore)
	add(plan.SnapshotEntries != defaults.SnapshotEntries,
		"--snapshot-entries", strconv.Itoa(plan.SnapshotEntries))
	add(plan.Hold != defaults.Hold, "--hold", plan.Hold.String())
	add(plan.Calm != defaults.Calm, "--calm", plan.Calm.String())
	add(plan.HandoverTimeout != 0, "--handover-timeout", plan.HandoverTimeout.String())
	add(plan.InNamespaces(), "--network", plan.Network)
	add(plan.OldBinary != "", "--old-coordd", plan.OldBinary)
	add(plan.Mutant != "", "--mutant", plan.Mutant)
	for _, one := range []struct {
		set  bool
		flag string
	}{
		{plan.TLS.Use, "--tls"},
		{plan.Secure, "--secure"},
		{plan.Compact, "--compact"},
		{plan.Failpoints, "--failpoints"},
		{plan.StopEarly, "--stop-early"},
	} {
		if one.set {
			words = append(words, one.flag)
		}
	}
	add(p.Given != "", "--coordd", p.Given)
	return strings.Join(words, " ")
}

// CommandLine returns the shell command that starts the harness with these arguments.
func (p Place) CommandLine(arguments []string) string {
	line := fromCheckout
	if p.Typed != "" {
		line = quoted(p.Typed)
	}
	for _, word := range arguments {
		line += " " + quoted(word)
	}
	return line
}

// shellSafe matches words that need no shell quoting.
var shellSafe = regexp.MustCompile(`^[A-Za-z0-9_./:,@%+=-]+$`)

// quoted quotes a word for the shell.
func quoted(word string) string {
	if shellSafe.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// poolSwitches returns the flags without a value that turn on features of the pool workload.
func (p Plan) poolSwitches() (flags []string) {
	if p.Pool.Warmup {
		flags = append(flags, "--warmup")
	}
	if p.Pool.BalanceLoad {
		flags = append(flags, "--balance-load")
	}
	if p.Pool.BadWorkers {
		flags = append(flags, "--bad-workers")
	}
	if p.Pool.Commands {
		flags = append(flags, "--command-workers")
	}
	return flags
}
