package main

import (
	"bytes"
	"context"
	"crypto/sha1"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/localmove"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/compat/foreign"
	"github.com/coordd/coordd/test/compat/resp"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// assessedClients has a client of each library whose scripts "coordd move assess" knows, and
	// Redisson, which it knows by its names.
	assessedClients = "redisson-lock,spring,redis-py-lock,python-redis-lock,redbeat,pottery," +
		"redsync-goredis,redislock,redlock-ioredis,redlock-5,redis-semaphore,symfony-lock"
	recordedScripts = "../../cmd/coordd/internal/move/assess/scripts.txt"
)

func assessCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	record := set.Bool("record", false, "instead, add the libraries' scripts to "+recordedScripts)
	return func(ctx context.Context, s *setup) error {
		clients, count, err := s.plainClients(ctx, assessedClients)
		if err != nil {
			return err
		}
		redis, err := localmove.StartRedis(ctx, s.group, "redis")
		if err != nil {
			return err
		}
		if *record {
			if count.skipped > 0 {
				return errors.New("--record needs all libraries")
			}
			return recordScripts(ctx, s, redis, clients)
		}
		rows, err := assessWhile(ctx, s, redis, func() error { return exercise(ctx, s, redis, clients) })
		if err != nil {
			return err
		}
		for _, client := range clients {
			var row assessedRow
			if at := slices.IndexFunc(rows, func(row assessedRow) bool {
				return strings.Contains(row.Prefix, assessedPrefix(client))
			}); at >= 0 {
				row = rows[at]
			}
			s.printf("%-22s %+v\n", client.Name, row)
			verdict := "yes"
			if client.Name == "redbeat" { // it keeps its schedule under the lock's prefix
				verdict = "no: the prefix also has other data"
			}
			count.add(row.Use == "lock" && row.OnCoordd == verdict &&
				slices.Contains(strings.Split(row.Library, ", "), client.Library))
		}
		return count.end(s)
	}
}

type assessedRow struct {
	Prefix   string `json:"prefix"`
	Use      string `json:"use"`
	Library  string `json:"library"`
	OnCoordd string `json:"on_coordd"`
}

// assessedPrefix has no digit, because assess takes a segment with one for part of a name.
func assessedPrefix(client foreign.Client) string {
	return "of-" + strings.ReplaceAll(client.Name, "5", "five") + ":"
}

// exercise runs the clients' scenarios. Whether they pass is the matter of "clients".
func exercise(
	ctx context.Context, s *setup, redis *localmove.Server, clients []foreign.Client,
) error {
	for _, client := range clients {
		worker, err := s.workshop.Start(s.group, client, foreign.Order{
			// A 1 after the first segment would look like the version in a key of Django's cache.
			Address: redis.Address, Names: []string{assessedPrefix(client) + "7"},
		})
		if err != nil {
			return err
		}
		if passed, report := scenarioReport(ctx, worker); !passed {
			s.printf("note: %s: %s\n", client.Name, report)
		}
	}
	return ctx.Err()
}

func assessWhile(
	ctx context.Context, s *setup, redis *localmove.Server, work func() error,
) ([]assessedRow, error) {
	binary, err := s.program(ctx)
	if err != nil {
		return nil, err
	}
	var output bytes.Buffer
	assess, err := s.group.Start(process.Spec{
		Name: "assess", Path: binary, Stdout: &output,
		Args: []string{"move", "assess", redis.URL(), "--watch", "1h", "--json"},
	})
	if err != nil {
		return nil, err
	}
	for !strings.Contains(assess.LogTail(5), "MONITOR") && assess.Running() {
		time.Sleep(50 * time.Millisecond)
	}
	if err := work(); err != nil {
		return nil, err
	}
	assess.Stop(time.Minute)
	var result struct {
		Rows []assessedRow `json:"prefixes"`
	}
	return result.Rows, errors.Join(assess.Wait(ctx), json.Unmarshal(output.Bytes(), &result))
}

// recordScripts attributes each script that MONITOR shows to the client whose name it uses. It
// keeps the scripts that were recorded before, because users still run older versions.
func recordScripts(
	ctx context.Context, s *setup, redis *localmove.Server, clients []foreign.Client,
) error {
	clients = slices.DeleteFunc(clients, func(c foreign.Client) bool {
		return c.Library == "Redisson"
	})
	monitor, err := resp.Dial(ctx, redis.Address)
	if err != nil {
		return err
	}
	defer func() { _ = monitor.Close() }()
	if _, err := monitor.Do("MONITOR"); err != nil {
		return err
	}
	if err := exercise(ctx, s, redis, clients); err != nil {
		return err
	}
	if err := monitor.Write(resp.Command("QUIT")); err != nil {
		return err
	}
	earlier, err := os.ReadFile(recordedScripts)
	if err != nil {
		return err
	}
	recorded := map[string]bool{}
	for line := range strings.Lines(string(earlier)) {
		recorded[line] = true
	}
	for {
		line, _, err := monitor.Read()
		if err != nil {
			return err
		}
		_, quoted, found := strings.Cut(line.Text, "] ")
		if !found {
			break // the reply to QUIT
		}
		argv, err := wire.ParseRequest([]byte(quoted + "\r\n"))
		if err != nil || len(argv) < 4 || !bytes.HasPrefix(bytes.ToLower(argv[0]), []byte("eval")) {
			continue
		}
		hash := string(argv[1])
		if strings.EqualFold(string(argv[0]), "eval") {
			hash = fmt.Sprintf("%x", sha1.Sum(argv[1]))
		}
		for _, client := range clients {
			if bytes.Contains(argv[3], []byte(assessedPrefix(client))) {
				recorded[hash+" "+client.Library+"\n"] = true
			}
		}
	}
	s.printf("recorded %d scripts\n", len(recorded))
	text := strings.Join(slices.Sorted(maps.Keys(recorded)), "")
	return os.WriteFile(recordedScripts, []byte(text), 0o644)
}
