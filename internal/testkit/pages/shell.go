package pages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Shell is the environment in which commands run.
type Shell struct {
	Dir string   // initial working directory
	Env []string // as in exec.Cmd
	// Servers lists the commands that keep running until the end of the page. The value is the text
	// that a server prints when it is ready; the next command waits for it.
	Servers map[string]string
}

// StopAtEnd is a shell command. After a command that ends with "&", it makes the shell stop that
// process at the end of the page.
const StopAtEnd = `servers="$servers $!"`

// serverStartSeconds is how long a server may take to become ready.
const serverStartSeconds = 60

// Type runs the commands in order in one shell, and returns a mismatch for each that behaves
// differently from its page. A non-nil err means that the shell itself failed.
func (s Shell) Type(ctx context.Context, commands []Command) (mismatches []error, err error) {
	resultDir, err := os.MkdirTemp("", "coordd-pages-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(resultDir)) }()
	shell := exec.CommandContext(ctx, "sh", "-c", s.script(resultDir, commands))
	shell.Dir, shell.Env, shell.WaitDelay = s.Dir, s.Env, time.Second
	if output, err := shell.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("the shell failed: %w: %s", err, output)
	} else if len(output) > 0 {
		return nil, fmt.Errorf("unexpected shell output: %s", output)
	}
	for i, cmd := range commands {
		if _, isServer := s.Servers[cmd.Text]; isServer {
			continue
		}
		output, err := os.ReadFile(filepath.Join(resultDir, fmt.Sprint(i)))
		if err != nil {
			return nil, err
		}
		status, err := os.ReadFile(filepath.Join(resultDir, fmt.Sprint(i, ".status")))
		if err != nil {
			return nil, err
		}
		if problem := cmd.check(string(output), strings.TrimSpace(string(status))); problem != nil {
			mismatches = append(mismatches, fmt.Errorf("line %d: %s\n%w", cmd.Line, cmd.Text, problem))
		}
	}
	return mismatches, nil
}

// script returns a script that runs the commands in one shell, so that variables persist. It writes
// the output and exit status of each command to files in resultDir.
func (s Shell) script(resultDir string, commands []Command) string {
	var script strings.Builder
	script.WriteString("servers=\n" +
		"trap 'kill $servers 2>/dev/null; wait $servers 2>/dev/null; true' EXIT\n")
	for i, cmd := range commands {
		out := filepath.Join(resultDir, fmt.Sprint(i))
		if ready, isServer := s.Servers[cmd.Text]; isServer {
			fmt.Fprintf(&script, ": >%[2]s; %[1]s >%[2]s 2>&1 &\n%[3]s\n", cmd.Text, out, StopAtEnd)
			fmt.Fprintf(&script, "tries=0; until grep -q '%s' %s; do tries=$((tries+1)); "+
				"if [ $tries -gt %d ]; then cat %s; exit 1; fi; sleep 0.1; done\n",
				ready, out, serverStartSeconds*10, out)
			continue
		}
		fmt.Fprintf(&script, "{ %s\n} >%s 2>&1 </dev/null; echo $? >%s.status\n", cmd.Text, out, out)
	}
	return script.String()
}

// check compares a command's output and exit status with its page.
func (c Command) check(output, status string) error {
	var got []string
	if text := strings.TrimRight(output, "\n"); text != "" {
		got = strings.Split(text, "\n")
	}
	want := c.Output
	for len(want) > 0 && want[len(want)-1] == "" {
		want = want[:len(want)-1]
	}
	switch {
	case status != "0" && !c.mayFail():
		return fmt.Errorf("exited with status %s and printed\n%s", status, output)
	case len(want) > 0 && !matches(want, got):
		return fmt.Errorf("printed\n%s\nbut the page shows\n%s", output, strings.Join(want, "\n"))
	}
	return nil
}
