package main

import (
	"bytes"
	"context"
	"encoding/json"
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
	poolName   = "counters"
	partitions = 256
	sessionTTL = 2 * time.Second
)

// worker counts the keys of the partitions that it owns.
type worker struct {
	store string // its address
	mu    sync.Mutex
	owned map[int]map[string]int // the counters, by partition
	place func(key string) (partition int)
}

// serveWorker is the process of one worker. It leaves when its standard input ends.
func serveWorker(ctx context.Context, id, store, endpoints string) error {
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
	w := &worker{store: store, owned: map[int]map[string]int{}}
	member, err := locker.Client().Pool(poolName).Join(ctx, client.WorkerConfig{
		ID: id, Address: listener.Addr().String(), Session: client.SessionOptions{TTL: sessionTTL},
		CancelAfter: 5 * time.Second, // a long call must not block a hand-over
		Healthy:     w.checkStore,
	}, w)
	if err != nil {
		return err
	}
	w.place = member.Partition
	server := &http.Server{Handler: poolhttp.Guard(member, poolhttp.KeyHeader, http.HandlerFunc(w.increment)), ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = server.Serve(listener) }()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = member.Leave(ctx) // hands over while requests still come; Err has the result
	}()
	<-member.Done()
	_ = server.Close()
	if errors.Is(member.Err(), client.ErrLeft) {
		return nil
	}
	return member.Err()
}

// OnAssigned implements client.PoolHandler: from now on the token keeps every earlier owner out of the store.
func (w *worker) OnAssigned(ctx context.Context, partition int, token uint64) {
	for ctx.Err() == nil {
		counters := map[string]int{}
		if err := w.ask(ctx, saved{Partition: partition, Token: token}, &counters); err == nil {
			w.mu.Lock()
			w.owned[partition] = counters
			w.mu.Unlock()
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// OnRevoked implements client.PoolHandler: every change is in the store already.
func (w *worker) OnRevoked(_ context.Context, partition int, _ uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.owned, partition)
}

// increment counts a key. Guard lets it see only keys that this worker owns.
func (w *worker) increment(out http.ResponseWriter, r *http.Request) {
	key, _ := poolhttp.KeyHeader(r)
	partition := w.place(key)
	w.mu.Lock()
	defer w.mu.Unlock()
	next := w.owned[partition][key] + 1
	if err := w.ask(r.Context(), saved{Partition: partition, Token: poolhttp.Token(r.Context()), Key: key, Value: next}, nil); err != nil {
		http.Error(out, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.owned[partition][key] = next
	// The length tells Guard that the answer is complete, even if the request is cancelled now.
	answer := strconv.Itoa(next)
	out.Header().Set("Content-Length", strconv.Itoa(len(answer)))
	fmt.Fprint(out, answer)
}

// checkStore is the health check. A worker that cannot reach the store hands its partitions over.
func (w *worker) checkStore(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, "http://"+w.store+"/", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func (w *worker) ask(ctx context.Context, what saved, answer any) error {
	body, err := json.Marshal(what)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+w.store+"/", bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the store answered %s", response.Status)
	}
	if answer == nil {
		return nil
	}
	return json.NewDecoder(response.Body).Decode(answer)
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
