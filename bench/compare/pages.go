package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/coordd/coordd/bench/compare/trial"
	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/document"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

// writeComparison writes a comparison into the docs if its verdict is valid. The recorded command
// assumes the repository root as the working directory.
func writeComparison(
	ctx context.Context, root string, plan trial.Plan, commit string, verdict check.Verdict,
	rows []trial.Row,
) error {
	if verdict != check.Valid {
		fmt.Println("the docs were not updated")
		return nil
	}
	server, err := redisVersion(ctx)
	if err != nil {
		return err
	}
	command := fmt.Sprintf("go run ./test/jepsen-lite compare --rounds %d", plan.Rounds)
	if plan.TTL != run.DefaultTTL {
		command += " --ttl " + plan.TTL.String()
	}
	if plan.Seed != 1 {
		command += fmt.Sprintf(" --seed %d", plan.Seed)
	}
	stamp := trial.Stamp{
		Date: time.Now(), Commit: commit, Command: command + " --docs .",
		Processors: runtime.NumCPU(), RedisServer: server, TTL: plan.TTL,
	}
	return trial.WriteDocument(root, stamp, rows)
}

// redisVersion returns the version of the installed redis-server.
func redisVersion(ctx context.Context) (string, error) {
	text, err := exec.CommandContext(ctx, "redis-server", "--version").Output()
	if err != nil {
		return "", fmt.Errorf("ask redis-server for its version: %w", err)
	}
	_, version, found := strings.Cut(string(text), "v=")
	if !found {
		return "", fmt.Errorf("no version in the output of redis-server: %q", text)
	}
	version, _, _ = strings.Cut(version, " ")
	return version, nil
}

// writeRecovery writes the recovery table and its plot into the docs under root.
func writeRecovery(root string, plan trial.Plan, commit string, all []trial.Pauses) error {
	var plot, text strings.Builder
	if err := trial.Plot(&plot, all); err != nil {
		return err
	}
	fmt.Fprintf(&text, "\n\n`go run ./test/jepsen-lite compare --recovery --rounds %d --docs .`\n"+
		"(%s, commit %s, %d processors)\n\n",
		plan.Rounds, time.Now().UTC().Format("2 January 2006"), commit, runtime.NumCPU())
	if err := trial.RecoveryTable(&text, all); err != nil {
		return err
	}
	page := filepath.Join(root, trial.Document)
	if err := document.Replace(page, recoveryBegin, recoveryEnd, text.String()+"\n"); err != nil {
		return err
	}
	if err := writeRecoveryHeadline(root, all); err != nil {
		return err
	}
	picture := filepath.Join(filepath.Dir(page), "recovery.svg")
	return os.WriteFile(picture, []byte(plot.String()), 0o644)
}

// writeRecoveryHeadline writes the pauses after kills of coordd's leader into the README.
func writeRecoveryHeadline(root string, all []trial.Pauses) error {
	for _, one := range all {
		if one.System == "coordd" && one.Loss == trial.LossKill {
			text := fmt.Sprintf("\n\nWhen the leader is killed, clients pause for a median of %d ms. "+
				"The longest pause was %d ms.\n\n",
				one.Quantile(50).Milliseconds(), one.Quantile(100).Milliseconds())
			return document.Replace(filepath.Join(root, "README.md"), recoveryBegin, recoveryEnd, text)
		}
	}
	return nil
}

// The markers around the recovery table.
const (
	recoveryBegin = "<!-- recovery: written by jepsen-lite compare --recovery --docs -->"
	recoveryEnd   = "<!-- end of recovery -->"
)
