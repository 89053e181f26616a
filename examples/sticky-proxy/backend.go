package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/poolhttp"
)

const (
	poolName   = "users"
	sessionTTL = 2 * time.Second
)

// backend knows the users of the partitions that it owns.
type backend struct {
	id     string
	mu     sync.Mutex
	visits map[string]int
}

// serveBackend is the process of one backend. It leaves when its standard input ends.
func serveBackend(ctx context.Context, id, endpoints string) error {
	options := client.Options{Endpoints: strings.Split(endpoints, ","), Name: id}
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = locker.Close(ctx) }()
	if err := awaitCluster(ctx, locker); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	b := &backend{id: id, visits: map[string]int{}}
	worker, err := locker.Client().Pool(poolName).Join(ctx, client.WorkerConfig{
		ID: id, Address: listener.Addr().String(), Session: client.SessionOptions{TTL: sessionTTL},
		CancelAfter: 5 * time.Second, // a long call must not block a hand-over
		Healthy:     b.check,
	}, nil)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: poolhttp.Guard(worker, poolhttp.KeyHeader, b), ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = server.Serve(listener) }()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = worker.Leave(ctx) // hands over while requests still come; Err has the result
	}()
	<-worker.Done()
	_ = server.Close()
	if errors.Is(worker.Err(), client.ErrLeft) {
		return nil
	}
	return worker.Err()
}

// check is the health check. It hangs, and so fails, if a request never releases the mutex. A real
// backend would also ask the services that it depends on.
func (b *backend) check(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return ctx.Err()
}

// ServeHTTP implements http.Handler. Guard lets only users come that belong here.
func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	user, _ := poolhttp.KeyHeader(r)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.visits[user]++
	w.Header().Set("Backend", b.id)
	// The length tells Guard that the answer is complete, even if the request is cancelled now.
	answer := fmt.Sprintf("visit %d at %s", b.visits[user], b.id)
	w.Header().Set("Content-Length", strconv.Itoa(len(answer)))
	fmt.Fprint(w, answer)
}

// awaitCluster lets the process start before the cluster does.
func awaitCluster(ctx context.Context, locker *client.Locker) error {
	for {
		err := locker.Ready(ctx)
		if ctx.Err() != nil || !errors.As(err, new(*client.UnreachableError)) {
			return err
		}
		log.Print("waiting for coordd: ", err)
		time.Sleep(time.Second)
	}
}
