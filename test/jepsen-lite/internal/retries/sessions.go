package retries

import (
	"context"
	"math"
	"path/filepath"
	"time"

	"github.com/coordd/coordd/client"
)

// lastRequest is what a program leaves at the faulty node when it exits.
type lastRequest string

const (
	cancelWait   lastRequest = "cancel"
	closeSession lastRequest = "close"
	releaseLock  lastRequest = "release"
)

func (r *round) addSessionClients() {
	for _, last := range []lastRequest{cancelWait, closeSession, releaseLock} {
		r.addClients("resumed-"+string(last), func(t *trial) lockClient {
			return &restartingProgram{trial: t, last: last}
		})
	}
}

// restartingProgram uses the Go client. It exits during the fault, and resumes its session at
// another node. Each of its two processes is represented by a client.Client.
type restartingProgram struct {
	*trial
	last lastRequest

	connection  *client.Client
	session     *client.Session
	held        *client.Held
	blocker     string
	stopWaiting context.CancelFunc
}

// startProcess connects and resumes the session, with its lock if it has one.
func (p *restartingProgram) startProcess(ctx context.Context, options client.Options) error {
	options.MaxAttempts = math.MaxInt32 // the step's context ends the retries
	var connection *client.Client
	err := repeatUntilSuccess(ctx, retryInterval, func() (err error) {
		connection, err = client.Dial(ctx, options)
		return err
	})
	if err != nil {
		return err
	}
	p.addCleanup(func() { _ = connection.Close() })
	file := filepath.Join(p.round.folder, p.Lock+".session")
	session, locks, err := connection.ResumeSession(ctx, file, client.SessionOptions{TTL: ttl})
	p.connection, p.session, p.held = connection, session, nil
	if len(locks) > 0 {
		p.held = locks[0]
	}
	return err
}

func (p *restartingProgram) prepareRequest(ctx context.Context) error {
	// The short timeout limits how long the exit waits for the faulty node.
	err := p.startProcess(ctx,
		client.Options{Endpoints: []string{p.round.faulty.RedisAddr}, AttemptTimeout: time.Second})
	if err != nil {
		return err
	}
	if p.last != cancelWait {
		p.held, err = p.session.Lock(ctx, p.Lock)
		return err
	}
	if p.blocker, err = p.blockLock(ctx); err != nil {
		return err
	}
	waitCtx, cancel := context.WithCancel(context.Background()) // the wait outlives this step
	p.stopWaiting = cancel
	session := p.session
	return p.joinQueue(ctx, func() { _, _ = session.Lock(waitCtx, p.Lock) })
}

// exitProcess sends the last request and closes the client. Errors are expected, because the node
// does not answer.
func (p *restartingProgram) exitProcess(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	switch p.last {
	case cancelWait:
		p.stopWaiting()
		<-ctx.Done() // the client sends the cancel in the background
	case closeSession:
		_ = p.session.Close(ctx)
	case releaseLock:
		_ = p.held.Release(ctx)
	}
	_ = p.connection.Close()
}

func (p *restartingProgram) takeLock(ctx context.Context) error {
	p.exitProcess(ctx)
	if p.last == cancelWait {
		if err := p.unblockLock(ctx, p.blocker); err != nil {
			return err
		}
	}
	endpoints := []string{p.pickHealthyNode().RedisAddr, p.pickHealthyNode().RedisAddr}
	err := p.startProcess(ctx, client.Options{Endpoints: endpoints})
	if err != nil {
		return err
	}
	p.Retried = p.held != nil
	if p.held == nil { // the last request ran before the restart
		p.held, err = p.session.Lock(ctx, p.Lock)
	}
	return err
}

func (p *restartingProgram) checkHold(ctx context.Context) (bool, error) {
	return p.checkNativeHold(ctx, p.held.ID())
}
