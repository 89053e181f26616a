// An HTTP worker behind gateway.ts: counter HOST:PORT. It counts the requests for its keys.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/poolhttp"
	_ "github.com/jackc/pgx/v5/stdlib"
)

const poolName = "counters"

func main() {
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, address string) error {
	stopping, stop := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer stop()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxOpenConns(4)
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	options, err := client.OptionsFromEnv()
	if err != nil {
		return err
	}
	cluster, err := client.Dial(stopping, options)
	if err != nil {
		return err
	}
	defer cluster.Close()
	pool := cluster.Pool(poolName)
	if _, err := pool.Create(stopping, client.PoolSettings{Partitions: 32}); err != nil {
		return err
	}
	config := client.WorkerConfig{ID: address, Address: address, CancelAfter: 5 * time.Second}
	worker, err := pool.Join(stopping, config, stateless{})
	if err != nil {
		return err
	}

	handler := poolhttp.Guard(worker, poolhttp.KeyHeader, counter{db, worker})
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = server.Serve(listener) }() // Shutdown ends it
	select {
	case <-stopping.Done():
		err = worker.Leave(ctx) // the server answers during the hand-over
	case <-worker.Done():
		err = worker.Err()
	}
	return errors.Join(err, server.Shutdown(ctx))
}

// stateless is the handler of a worker that keeps nothing in memory.
type stateless struct{}

func (stateless) OnAssigned(context.Context, int, uint64) {}
func (stateless) OnRevoked(context.Context, int, uint64)  {}

type counter struct {
	db     *sql.DB
	worker *client.Worker
}

func (c counter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, _ := poolhttp.KeyHeader(r) // Guard has checked it
	value, err := c.count(r.Context(), key)
	if err != nil {
		log.Print(err)
		http.Error(w, "the database has failed, and may have counted the request",
			http.StatusServiceUnavailable)
		return
	}
	// The length tells Guard that the answer is complete, even if the request is cancelled now.
	w.Header().Set("Content-Length", strconv.Itoa(len(value)))
	fmt.Fprint(w, value)
}

func (c counter) count(ctx context.Context, key string) (value string, err error) {
	tx, err := c.db.BeginTx(ctx, nil)
	if err != nil {
		return "", err
	}
	defer func() { _ = tx.Rollback() }() // it does nothing after the commit
	fence, token := fmt.Sprint(poolName, "/", c.worker.Partition(key)), poolhttp.Token(ctx)
	if _, err := tx.ExecContext(ctx, "SELECT coordd_fence($1, $2)", fence, token); err != nil {
		return "", err
	}
	const count = `INSERT INTO counters VALUES ($1, 1)
		ON CONFLICT (key) DO UPDATE SET value = counters.value + 1 RETURNING value`
	if err := tx.QueryRowContext(ctx, count, key).Scan(&value); err != nil {
		return "", err
	}
	return value, tx.Commit()
}
