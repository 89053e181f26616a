package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/coordd/coordd/internal/testkit/pages"
)

// terminal is a shell that runs one command at a time, and can end a command that waits.
type terminal struct {
	shell    *exec.Cmd
	input    io.WriteCloser
	statuses chan string // the exit status of each command; closed when the shell ends
}

func openTerminal(ctx context.Context, settings pages.Shell) (*terminal, error) {
	t := &terminal{shell: exec.CommandContext(ctx, "sh"), statuses: make(chan string, 1)}
	t.shell.Dir, t.shell.Env = settings.Dir, settings.Env
	t.shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	t.shell.Cancel = func() error { return syscall.Kill(-t.shell.Process.Pid, syscall.SIGKILL) }
	output, err := t.shell.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if t.input, err = t.shell.StdinPipe(); err != nil {
		return nil, err
	}
	if err := t.shell.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(t.statuses)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			t.statuses <- lines.Text()
		}
	}()
	fmt.Fprintln(t.input, "trap : TERM; trap 'kill $servers; wait' EXIT")
	return t, nil
}

// runCommand returns the output and the exit status of a command. Each second, it sends SIGTERM to
// the shell's processes if isWaiting returns true.
func (t *terminal) runCommand(text string, isWaiting func() bool) (string, int, error) {
	const outputFile = ".terminal-output"
	path := filepath.Join(t.shell.Dir, outputFile)
	fmt.Fprintf(t.input, "{ %s\n} >'%s' 2>&1 </dev/null; echo $?\n", text, path)
	for {
		select {
		case line, open := <-t.statuses:
			if !open {
				return "", 0, errors.New("the shell has ended")
			}
			status, statusErr := strconv.Atoi(line)
			output, err := os.ReadFile(path)
			return string(output), status, errors.Join(statusErr, err)
		case <-time.After(time.Second):
			if isWaiting() {
				_ = syscall.Kill(-t.shell.Process.Pid, syscall.SIGTERM) // it may just have ended
			}
		}
	}
}

// close ends the shell, which stops the servers that it has started.
func (t *terminal) close() {
	_ = t.input.Close()
	_ = t.shell.Wait() // its status is that of the last command
}
