package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/testkit/pages"
)

const devAPI = "http://127.0.0.1:7480/v1"

func eventsFile(command int) string { return fmt.Sprint(".events-", command) }

// recordEvents adds commands that save the cluster's events after each command. They show which
// commands take which locks, so a new example needs no entry in a list. The read of a lock first
// brings the node up to date.
func recordEvents(commands []pages.Command) (recording []pages.Command) {
	for i, command := range commands {
		save := fmt.Sprintf("curl -fsS %[1]s/locks/any && "+
			"curl -fsS '%[1]s/events?after=0-0&count=1000' >%[2]s", devAPI, eventsFile(i))
		recording = append(recording, command, pages.Command{Line: command.Line, Text: save})
	}
	return recording
}

// readGrants reads the recorded events. It returns which commands took a lock, and for each lock
// the command with which a rival takes it. A rival for a Redis key is a Redis key too, because
// Redis commands cannot harm a native lock.
func readGrants(dir string, commands int) (takers []bool, rivals map[string]string, err error) {
	takers, rivals = make([]bool, commands), map[string]string{}
	seen := 0
	for i := range commands {
		var page struct {
			Events []struct{ Type, Name, Waiter string }
		}
		text, err := os.ReadFile(filepath.Join(dir, eventsFile(i)))
		if err = errors.Join(err, json.Unmarshal(text, &page)); err != nil {
			return nil, nil, err
		}
		for _, event := range page.Events[seen:] {
			if event.Type != "began" {
				continue
			}
			takers[i] = true
			if event.Waiter == "" {
				rivals[event.Name] = "SET '" + event.Name + "' rival NX PX 3600000"
			} else if rivals[event.Name] == "" {
				rivals[event.Name] = "LOCK.ACQUIRE '" + event.Name + "' PX 3600000"
			}
		}
		seen = len(page.Events)
	}
	return takers, rivals, nil
}

// shortWaitMs is the longest wait that is left to time out, which shows what its example does after
// a refusal. An example with a longer wait is ended with a signal.
const shortWaitMs = 25_000

// readLocks returns the tokens of those locks that are held, and their total number of waits that
// are longer than shortWaitMs.
func readLocks(names []string) (tokens map[string]string, queued int, err error) {
	tokens = map[string]string{}
	for _, name := range names {
		response, err := http.Get(devAPI + "/locks/" + url.PathEscape(name))
		if err != nil {
			return nil, 0, err
		}
		var lock struct {
			State, Token string
			Waiters      []struct {
				Since    int64 `json:"since_ms"`
				Deadline int64 `json:"deadline_ms"`
			}
		}
		err = errors.Join(json.NewDecoder(response.Body).Decode(&lock), response.Body.Close())
		if err != nil {
			return nil, 0, err
		}
		if lock.State == "held" {
			tokens[name] = lock.Token
		}
		for _, waiter := range lock.Waiters {
			if waiter.Deadline-waiter.Since > shortWaitMs {
				queued++
			}
		}
	}
	return tokens, queued, nil
}

// runBesideRival repeats a page on a new cluster, in which a rival holds every lock that the page
// took in its run with recordEvents. start is the command that starts coordd dev.
func runBesideRival(
	ctx context.Context, shell pages.Shell, start string, commands []pages.Command,
) (wrong []error, err error) {
	takers, rivals, err := readGrants(shell.Dir, len(commands))
	if err != nil || len(rivals) == 0 {
		return nil, err
	}
	setup := start + " >dev.log 2>&1 & " + pages.StopAtEnd +
		"\nuntil grep -qs '" + ready + "' dev.log; do kill -0 $! || break; sleep 0.1; done"
	names := slices.Sorted(maps.Keys(rivals))
	for _, name := range names {
		setup += "\n" + strings.TrimSuffix(start, "dev") + "cli " + rivals[name]
	}
	rival, err := openTerminal(ctx, shell)
	if err != nil {
		return nil, err
	}
	defer rival.close()
	output, _, setupErr := rival.runCommand(setup, func() bool { return false })
	held, _, err := readLocks(names)
	if err = errors.Join(setupErr, err); err != nil || len(held) != len(names) {
		return nil, errors.Join(fmt.Errorf("the rival holds %v of %v: %s", held, names, output), err)
	}

	user, err := openTerminal(ctx, shell)
	if err != nil {
		return nil, err
	}
	defer user.close()
	queuedBefore := 0
	for i, command := range commands {
		if strings.HasPrefix(command.Text, "coordd force-unlock ") {
			continue // its purpose is to end another client's hold
		}
		output, status, runErr := user.runCommand(command.Text, func() bool {
			_, queued, err := readLocks(names)
			return err == nil && queued > queuedBefore
		})
		tokens, queued, err := readLocks(names)
		if err = errors.Join(runErr, err); err != nil {
			return nil, fmt.Errorf("line %d, beside a rival: %w", command.Line, err)
		}
		if !maps.Equal(tokens, held) {
			return append(wrong, fmt.Errorf("line %d: %s\nchanged a rival's locks from %v to %v",
				command.Line, command.Text, held, tokens)), nil
		}
		// A script that ignores a refusal prints null where its page shows a token.
		if takers[i] && command.Succeeded(strings.ReplaceAll(output, "null", "0"), status) {
			wrong = append(wrong, fmt.Errorf("line %d: %s\nwent on while a rival held its lock:\n%s",
				command.Line, command.Text, output))
		}
		queuedBefore = queued
	}
	fmt.Println("a rival kept", strings.Join(names, ", "))
	return wrong, nil
}
