package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/compat/foreign"
)

const (
	goClient = "coordd-go"
	// throughputWarmUp lets the compilers of Java and Node.js optimize the program.
	throughputWarmUp = 4 * time.Second
	// clockTick is the unit of the CPU times in /proc.
	clockTick = 10 * time.Millisecond
)

// ThroughputOf returns the Go client, and the packages and the usual Redis lock of the languages.
func ThroughputOf(languages []string) []string {
	libraries := []string{goClient}
	for _, language := range languages {
		libraries = append(libraries, map[string][]string{
			"python": {pythonPackage, asyncioPackage, "redis-py"},
			"node":   {nodePackage, "redis-semaphore"},
			"java":   {javaPackage, "redisson"},
		}[language]...)
	}
	return libraries
}

func (p Programs) cyclesProgram(name string) string {
	return filepath.Join(p.Module, testdata, "throughput", name)
}

// buildCycles builds the program of a library. A Redis lock uses that of its language's package.
func (p Programs) buildCycles(ctx context.Context, library string) error {
	dir := p.packageDir(library)
	if library == goClient {
		return foreign.Run(ctx, p.Module, "go", "build", "-o", dir+"/cycles", testdata+"/throughput")
	}
	err := (&foreign.Workshop{Module: p.Module}).Install(ctx, languageOf(library))
	if err != nil || !isPackage(library) {
		return err
	}
	if err := p.buildPackage(ctx, library); err != nil {
		return err
	}
	switch library {
	case nodePackage:
		return foreign.Run(ctx, dir, "cp", p.cyclesProgram("cycles.mjs"), ".")
	case javaPackage:
		return foreign.Run(ctx, dir, "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-d", ".",
			"-cp", ".:"+p.installed("java/target/lib/*"),
			p.cyclesProgram("Cycles.java"), p.page(setUpsDir+"/Locks.java"))
	}
	return nil
}

// cyclesCommand returns the program of a library, without its arguments.
func (p Programs) cyclesCommand(library string) []string {
	switch languageOf(library) {
	case foreign.Go:
		return []string{p.packageDir(goClient) + "/cycles"}
	case foreign.Node:
		return []string{
			"env", "NODE_PATH=" + p.installed("node/node_modules"),
			"node", p.packageDir(nodePackage) + "/cycles.mjs",
		}
	case foreign.Java:
		classPath := p.packageDir(javaPackage) + ":" + p.installed("java/target/lib/*")
		return []string{"java", "-cp", classPath, "Cycles"}
	}
	return p.pythonCommand(p.installed("python/.venv/bin/python"), p.cyclesProgram("cycles.py"))
}

// throughput measures one library after another. The Redis locks get one Redis without persistence.
func (l *lab) throughput(ctx context.Context, job Job) (Result, error) {
	if err := l.startRedis(ctx); err != nil {
		return Result{}, err
	}
	var table strings.Builder
	table.WriteString("\n\n| Library | Callers | Cycles per second | CPU per cycle |\n" +
		"| --- | --- | --- | --- |\n")
	for _, callers := range job.Callers {
		for _, library := range job.Libraries {
			samples, err := l.runCycles(ctx, job, library, callers)
			if err != nil {
				return Result{}, fmt.Errorf("%s with %d callers: %w", library, callers, err)
			}
			fmt.Fprintf(&table, "| %s | %d | %.0f | %.0f µs |\n", library, callers,
				median(samples, func(s sample) float64 { return s.holds / s.elapsed.Seconds() }),
				median(samples, func(s sample) float64 { return 1e6 * s.cpu.Seconds() / s.holds }))
		}
	}
	return Result{Summary: table.String()}, nil
}

// startRedis uses the load balancer's machine, whose address is in the nodes' certificates.
func (l *lab) startRedis(ctx context.Context) error {
	files := l.path("cluster", l.machines[0].ip)
	_, err := l.start(balancerHost, process.Spec{Name: "redis", Path: "redis-server", Args: []string{
		"--bind", l.balancerIP, "--port", "0", "--tls-port", redisPort, "--protected-mode", "no",
		"--tls-cert-file", files + "/server.pem", "--tls-key-file", files + "/server.key",
		"--tls-auth-clients", "no", "--save", "", "--dir", l.dir,
		"--user", l.files.App.User, "on", ">" + l.files.App.Password, "~*", "&*", "+@all",
	}})
	if err != nil {
		return err
	}
	return eventually(ctx, func() error {
		_, err := l.ask(l.balancerIP, redisPort, "PING")
		return err
	})
}

// runCycles returns a sample for each round. The clients of coordd begin at a follower.
func (l *lab) runCycles(
	ctx context.Context, job Job, library string, callers int,
) (samples []sample, err error) {
	c := l.client("0", l.balancerIP)
	if isPackage(library) || library == goClient {
		if c, err = l.followerClient(ctx); err != nil {
			return nil, err
		}
	}
	program, err := l.startCycles(library, callers, c)
	if err != nil {
		return nil, err
	}
	defer program.stop()
	var before sample
	// A library may need a while for its connections.
	for began := time.Now(); err == nil && before.holds <= 2*float64(callers); {
		if !sleep(ctx, retryInterval) || time.Since(began) > stepTimeout {
			return nil, errors.New("the callers did not start")
		}
		before, err = program.read(ctx)
	}
	for round := 0; err == nil && round <= job.Rounds; round++ {
		length := job.Lengths[0]
		if round == 0 {
			length = min(throughputWarmUp, 2*length)
		}
		sleep(ctx, length)
		var now sample
		if now, err = program.read(ctx); round > 0 {
			samples = append(samples, sample{
				holds: now.holds - before.holds, elapsed: now.elapsed - before.elapsed,
				cpu: now.cpu - before.cpu,
			})
		}
		before = now
	}
	return samples, err
}

// cycles is a running program whose callers never pause.
type cycles struct {
	*process.Process
	started time.Time
	input   *os.File
	counts  chan float64
}

func (l *lab) startCycles(library string, callers int, c client) (*cycles, error) {
	reader, input, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	program := &cycles{started: time.Now(), input: input, counts: make(chan float64, 1)}
	command := l.programs.cyclesCommand(library)
	program.Process, err = l.start(clientsHost, process.Spec{
		Name: library, Path: command[0],
		Args: append(command[1:], library, strconv.Itoa(callers), c.url, c.caFile),
		// The Go client reads its settings from variables.
		Env:   []string{"COORDD_ENDPOINTS=" + c.url, "COORDD_TLS_CA=" + c.caFile},
		Stdin: reader, Stdout: process.Lines(func(line []byte) {
			if count, err := strconv.ParseFloat(string(line), 64); err == nil {
				program.counts <- count
			}
		}),
	})
	return program, err
}

// read returns what the program has done since its start.
func (c *cycles) read(ctx context.Context) (s sample, err error) {
	fmt.Fprintln(c.input) // fails only if the program has exited
	select {
	case s.holds = <-c.counts:
	case <-c.Exited():
		return s, fmt.Errorf("the program has exited:\n%s", c.LogTail(15))
	case <-ctx.Done():
		return s, context.Cause(ctx)
	}
	s.elapsed = time.Since(c.started)
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.PID()))
	if err != nil {
		return s, err
	}
	var user, system time.Duration
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	_, err = fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
	s.cpu = (user + system) * clockTick
	return s, err
}

func (c *cycles) stop() {
	c.Kill()
	c.input.Close()
}
