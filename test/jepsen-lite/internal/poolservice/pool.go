package poolservice

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/poolhttp"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
)

const (
	goWorkers, commandWorkers = "go", "command"

	healthyWorkers = 3
	partitions     = 48 // three and four workers get equal shares
)

// pool is a pool's worker processes, and a user that sends requests to them.
type pool struct {
	Plan
	kind, name string
	endpoints  []string
	group      *process.Group

	router  *client.Router
	base    http.Transport
	keys    map[int]string // one for each partition
	samples []sample
}

func (p *pool) open(ctx context.Context, conn *client.Client) (err error) {
	_, err = conn.Pool(p.name).Create(ctx, client.PoolSettings{Partitions: partitions})
	if err != nil {
		return err
	}
	if p.router, err = conn.Pool(p.name).Router(ctx); err != nil {
		return err
	}
	p.base.MaxIdleConnsPerHost, p.keys = partitions, map[int]string{}
	for i := 0; len(p.keys) < partitions; i++ {
		p.keys[p.router.Partition(strconv.Itoa(i))] = strconv.Itoa(i)
	}
	for i := range healthyWorkers {
		if _, err := p.start(workerSpec{ID: fmt.Sprint("healthy", i)}); err != nil {
			return err
		}
	}
	return p.awaitBalance(ctx, healthyWorkers)
}

func (p *pool) close() {
	p.group.Close(time.Second)
	p.base.CloseIdleConnections()
	if p.router != nil {
		p.router.Close()
	}
}

// worker is a Go worker, or the "coordd pool work" of a command.
type worker struct {
	*process.Process
	address string
}

func (p *pool) start(spec workerSpec) (w *worker, err error) {
	spec.Kind, spec.Pool, spec.Endpoints = p.kind, p.name, p.endpoints
	if spec.Address, err = freeport.Address(); err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	argv := []string{p.Harness, Word, string(encoded)}
	if p.kind == commandWorkers {
		argv = append([]string{p.Coordd, "pool", "work", p.name, "--id", spec.ID, "--restart",
			"--address", spec.Address, "--endpoints", strings.Join(p.endpoints, ","),
			"--reserve", spec.Reserve.String(), "--"}, argv...)
	}
	started, err := p.group.Start(
		process.Spec{Name: p.name + "-" + spec.ID, Path: argv[0], Args: argv[1:]})
	return &worker{started, spec.Address}, err
}

func (w *worker) suspendCommand() error {
	response, err := (&http.Client{Timeout: sessionTTL}).Get("http://" + w.address + pidPath)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	var pid int
	if _, err := fmt.Fscan(response.Body, &pid); err != nil {
		return err
	}
	return syscall.Kill(pid, syscall.SIGSTOP)
}

func exitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	return 0
}

// get routes a request for the key of a partition.
func (p *pool) get(ctx context.Context, path string, partition int) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet,
		fmt.Sprintf("http://pool%s?partition=%d", path, partition), nil)
	if err != nil {
		return nil, err
	}
	key := func(*http.Request) (string, bool) { return p.keys[partition], true }
	transport := poolhttp.Transport{Router: p.router, Key: key, Base: &p.base}
	response, err := transport.RoundTrip(request)
	if err == nil && response.StatusCode != http.StatusOK {
		return nil, errors.Join(errors.New(response.Status), response.Body.Close())
	}
	return response, err
}

// probe asks for every key for one second, and counts the answers of each worker.
func (p *pool) probe(ctx context.Context) map[string]int {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var mu sync.Mutex
	var wait sync.WaitGroup
	answers := map[string]int{}
	for partition := range partitions {
		wait.Go(func() {
			response, err := p.get(ctx, "/", partition)
			for err != nil {
				if testkit.Sleep(ctx, 200*time.Millisecond) != nil {
					return
				}
				response, err = p.get(ctx, "/", partition)
			}
			defer func() { _ = response.Body.Close() }()
			if id, err := io.ReadAll(response.Body); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[string(id)]++
			}
		})
	}
	wait.Wait()
	<-ctx.Done()
	return answers
}

// measure adds a sample for each second of a period in which a share of the keys must be served.
func (p *pool) measure(ctx context.Context, period time.Duration, required float64) {
	for range period / time.Second {
		answered := 0
		for _, count := range p.probe(ctx) {
			answered += count
		}
		p.samples = append(p.samples, sample{float64(answered) / partitions, required})
	}
}

func (p *pool) awaitBalance(ctx context.Context, workers int) error {
	var answers map[string]int
	for range 30 {
		answers = p.probe(ctx)
		balanced := len(answers) == workers
		for _, count := range answers {
			balanced = balanced && count == partitions/workers
		}
		if balanced {
			return nil
		}
	}
	return fmt.Errorf("%d %s workers do not serve equal shares after 30 s: %v",
		workers, p.kind, answers)
}
