package locktest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// maxLineBytes limits a line of a worker.
const maxLineBytes = 4096

// hold is the time between a worker's lines "begin" and "end".
type hold struct {
	worker string
	token  int64 // 0 if the worker gave none
	// begin and end are 0 until they happen. answered is when the harness let the work start.
	begin, answered, end int64
	// wrote is false if the hold ended because its worker was killed.
	wrote bool
	// paused is true if the harness stopped the worker until another had taken the lock.
	paused bool
}

// worker is one process of the user's program.
type worker struct {
	name  string
	child *process.Process
	// answers and stdin are the two ends of the worker's standard input.
	answers, stdin *os.File
	killed         chan struct{}
	done           chan struct{}

	// The mutex of workers guards the remaining fields.
	lines    int
	lastLine string
	active   int64 // when it was started, answered or resumed
	stopped  bool  // it waits for the harness
	inside   *hold
}

// position names the last line that the worker printed.
func (w *worker) position() string {
	if w.lines == 0 {
		return "before its first line"
	}
	return fmt.Sprintf("after line %d (%q)", w.lines, w.lastLine)
}

// signal signals the process group, because the program may be a wrapper such as "npm start".
func (w *worker) signal(signal syscall.Signal) {
	_ = syscall.Kill(-w.child.PID(), signal) // an exit is reported by read
}

// hasUnreadAnswer reports whether the worker's standard input has bytes left.
func (w *worker) hasUnreadAnswer() bool {
	files := []unix.PollFd{{Fd: int32(w.stdin.Fd()), Events: unix.POLLIN}}
	n, err := unix.Poll(files, 0)
	return err == nil && n > 0 && files[0].Revents&unix.POLLIN != 0
}

// holder is a worker that has printed "begin" and waits for the answer.
type holder struct {
	*worker
	hold *hold
	// proceed lets the harness answer. It may be called more than once.
	proceed func()
}

// workers runs the processes of the user's program and records their holds.
type workers struct {
	group *process.Group
	specs map[string]process.Spec
	// fail ends the trial because the program has broken the protocol.
	fail func(error)

	mu      sync.Mutex
	running map[string]*worker
	holds   []*hold
	// interceptor, if not nil, receives the next worker that begins.
	interceptor chan *holder
}

func (ws *workers) start(name string) error {
	stdin, answers, err := os.Pipe()
	if err != nil {
		return err
	}
	output, stdout, err := os.Pipe()
	if err != nil {
		return errors.Join(err, stdin.Close(), answers.Close())
	}
	defer stdout.Close()
	spec := ws.specs[name]
	spec.Stdin, spec.Stdout = stdin, stdout
	child, err := ws.group.Start(spec)
	if err != nil {
		return errors.Join(err, stdin.Close(), answers.Close(), output.Close())
	}
	w := &worker{
		name: name, child: child, answers: answers, stdin: stdin, active: history.Now(),
		killed: make(chan struct{}), done: make(chan struct{}),
	}
	ws.locked(func() { ws.running[name] = w })
	go func() {
		defer close(w.done)
		defer output.Close()
		ws.read(w, output)
	}()
	go func() {
		<-w.killed
		_ = output.Close() // a descendant in another process group may keep the pipe open
	}()
	return nil
}

func (ws *workers) locked(do func()) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	do()
}

// read handles the lines of a worker until it is killed or breaks the protocol.
func (ws *workers) read(w *worker, output *os.File) {
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, maxLineBytes)
	var err error
	for err == nil && lines.Scan() {
		err = ws.handle(w, lines.Text())
	}
	if err == nil {
		err = ws.describeEnd(w, lines.Err())
	}
	select {
	case <-w.killed:
	default:
		ws.fail(err)
	}
}

func (ws *workers) describeEnd(w *worker, readErr error) error {
	if errors.Is(readErr, bufio.ErrTooLong) {
		return fmt.Errorf("line %d of %s is longer than %d bytes", w.lines+1, w.name, maxLineBytes)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	switch err := w.child.Wait(ctx); {
	case err == nil:
		return fmt.Errorf("%s exited %s; the program must take the lock in an endless loop",
			w.name, w.position())
	case w.child.Running():
		return fmt.Errorf("%s closed its standard output %s", w.name, w.position())
	default:
		return fmt.Errorf("%s crashed %s: %w", w.name, w.position(), err)
	}
}

// handle records one line and answers it.
func (ws *workers) handle(w *worker, line string) error {
	var resume chan struct{}
	var err error
	line = strings.TrimSpace(strings.TrimPrefix(line, "\uFEFF"))
	ws.locked(func() {
		w.lines, w.lastLine = w.lines+1, shorten(line, 80)
		if line != "" {
			resume, err = ws.record(w, strings.Fields(line))
		}
	})
	if err != nil {
		return fmt.Errorf("line %d of %s is %q: %w", w.lines, w.name, w.lastLine, err)
	}
	if line == "" {
		return nil
	}
	if resume != nil {
		select {
		case <-resume:
		case <-w.killed:
			return nil
		}
	}
	ws.locked(func() {
		w.active, w.stopped = history.Now(), false
		if w.inside != nil {
			w.inside.answered = w.active
		}
	})
	_, err = w.answers.WriteString("ok\n")
	return err
}

// record requires the mutex. If it returns a channel, the answer must wait until that is closed.
func (ws *workers) record(w *worker, words []string) (resume chan struct{}, err error) {
	begins := words[0] == "begin" && len(words) <= 2
	switch {
	case !begins && (words[0] != "end" || len(words) > 1):
		return nil, errors.New(`expected "begin", "begin TOKEN" or "end"; ` +
			"print other text to standard error")
	case begins && w.inside != nil:
		return nil, errors.New(`expected "end"; each process must run one worker`)
	case !begins && w.inside == nil:
		return nil, errors.New(`expected "begin"`)
	case w.hasUnreadAnswer():
		return nil, errors.New("the program has not read the answer to its previous line; " +
			"it must read one line from standard input after each line that it prints")
	case !begins:
		w.inside.end, w.inside.wrote, w.inside = history.Now(), true, nil
		return nil, nil
	}
	h := &hold{worker: w.name, begin: history.Now()}
	if len(words) == 2 {
		if h.token, err = strconv.ParseInt(words[1], 10, 64); err != nil || h.token <= 0 {
			return nil, errors.New("the token must be a positive integer; " +
				"if FENCE returns nil, the lock is lost and the work must not begin")
		}
	}
	w.inside, ws.holds = h, append(ws.holds, h)
	if ws.interceptor != nil {
		resume, w.stopped = make(chan struct{}), true
		ws.interceptor <- &holder{w, h, sync.OnceFunc(func() { close(resume) })}
		ws.interceptor = nil
	}
	return resume, nil
}

// intercept waits for the next worker that begins, which then waits for proceed. It returns nil if
// no worker begins in time.
func (ws *workers) intercept(ctx context.Context, timeout time.Duration) *holder {
	caught := make(chan *holder, 1)
	ws.locked(func() { ws.interceptor = caught })
	select {
	case h := <-caught:
		return h
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	ws.locked(func() { ws.interceptor = nil })
	close(caught)
	return <-caught
}

// pause stops a holder with SIGSTOP, and returns the function that resumes it.
func (ws *workers) pause(h *holder) (resume func()) {
	h.signal(syscall.SIGSTOP)
	ws.locked(func() { h.hold.paused = true })
	return sync.OnceFunc(func() {
		h.signal(syscall.SIGCONT)
		h.proceed()
	})
}

func (ws *workers) kill(w *worker) {
	close(w.killed)
	w.signal(syscall.SIGKILL)
	at := history.Now()
	w.child.Kill()
	<-w.done
	_, _ = w.answers.Close(), w.stdin.Close()
	ws.locked(func() {
		if w.inside != nil {
			w.inside.end = max(at, w.inside.begin+1)
		}
		delete(ws.running, w.name)
	})
}

// killAll must not be called at the same time as start or kill.
func (ws *workers) killAll() {
	for _, w := range ws.running {
		w.signal(syscall.SIGSTOP) // so that no worker takes over from a killed one
	}
	for _, w := range ws.running {
		ws.kill(w)
	}
}

// anyHold reports whether a hold that began after since matches.
func (ws *workers) anyHold(since int64, matches func(*hold) bool) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for i := len(ws.holds) - 1; i >= 0 && ws.holds[i].begin > since; i-- {
		if matches(ws.holds[i]) {
			return true
		}
	}
	return false
}

func (ws *workers) beganSince(since int64) bool {
	return ws.anyHold(since, func(*hold) bool { return true })
}

func (ws *workers) wroteSince(since int64) bool {
	return ws.anyHold(since, func(h *hold) bool { return h.wrote })
}

// startFactor multiplies the timeout until a worker prints or sends anything, because some
// programs are compiled or load much code first.
const startFactor = 3

const flushAdvice = "each line must end with a newline and be flushed"

// checkProgress returns an error if a worker hangs, or if no worker has begun within the timeout.
func (ws *workers) checkProgress(timeout time.Duration, log *commandLog) error {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	now, progress := history.Now(), len(ws.running) == 0
	var positions []string
	for _, name := range sortedKeys(ws.running) {
		w, limit, sent := ws.running[name], timeout, log.lastSentBy(name)
		if w.lines == 0 && sent < w.active {
			limit *= startFactor
		}
		deadline := now - int64(limit)
		positions = append(positions, w.name+" is "+w.position())
		switch {
		case w.stopped || w.active > deadline:
			progress = true
		case w.inside != nil:
			return fmt.Errorf(`%s hangs %s: it has not printed "end" for %v`,
				w.name, w.position(), limit.Round(time.Second))
		case sent < deadline:
			return fmt.Errorf("%s hangs %s: it has printed no line and sent no command for %v; "+
				"%s, and a slow program needs a higher --timeout",
				w.name, w.position(), limit.Round(time.Second), flushAdvice)
		case w.lines == 0 && w.active > now-int64(startFactor*timeout):
			progress = true // it may have sent its first command only now
		}
	}
	if progress {
		return nil
	}
	return fmt.Errorf("no worker has begun for %v (%s); %s", timeout.Round(time.Second),
		strings.Join(positions, ", "), log.explainStall())
}
