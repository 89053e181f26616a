package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
)

// sessionTTL is how long the work of a killed copy waits for another one.
const sessionTTL = 5 * time.Second

func main() {
	config := embedded.Config{RedisAddr: embedded.Off, HTTPAddr: embedded.Off, ResourceShare: 0.25}
	config.AddFlags(flag.CommandLine)
	address := flag.String("listen", "127.0.0.1:8080", "address of the service's own HTTP server")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, config, *address)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run runs the node and the service until a signal arrives or one of them fails.
func run(signaled context.Context, config embedded.Config, address string) error {
	ctx, cancel := context.WithCancelCause(signaled)
	defer cancel(nil)
	node, err := embedded.StartNode(ctx, config)
	if err != nil {
		return err
	}
	go func() {
		<-node.Done()
		cancel(node.Err())
	}()

	mux := http.NewServeMux()
	mux.Handle("/coordd/", http.StripPrefix("/coordd", node.Handler()))
	server := &http.Server{Addr: address, Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go func() {
		if config.TLSCert == "" {
			cancel(server.ListenAndServe())
		} else {
			cancel(server.ListenAndServeTLS(config.TLSCert, config.TLSKey))
		}
	}()

	cancel(work(ctx, node))
	if signaled.Err() == nil {
		err = context.Cause(ctx)
	}
	// The node stops last, because the service needs it to hand its work over.
	stopping, done := context.WithTimeout(context.Background(), config.ShutdownDelay+10*time.Second)
	defer done()
	return errors.Join(err, node.Stop(stopping), server.Close())
}

// work takes part in the pool and the election until ctx ends.
func work(ctx context.Context, node *embedded.Node) (err error) {
	id := node.Status().NodeID
	cluster, err := node.Client(ctx, client.Options{
		Name: id, Username: os.Getenv("COORDD_USER"), Password: os.Getenv("COORDD_PASSWORD"),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()

	pool, session := cluster.Pool("shards"), client.SessionOptions{TTL: sessionTTL}
	if _, err := pool.Create(ctx, client.PoolSettings{Partitions: 8}); err != nil {
		return err
	}
	worker, err := pool.Join(ctx, client.WorkerConfig{ID: id, Session: session}, shards{})
	if err != nil {
		return err
	}
	err = cluster.Election("scheduler").Run(ctx, session, id, lead)

	leaving, cancel := context.WithTimeout(context.Background(), sessionTTL)
	defer cancel()
	return errors.Join(err, worker.Leave(leaving))
}

// lead does the work of the leader. A real service passes the token with each write.
func lead(ctx context.Context, leadership *client.Leadership) error {
	for ctx.Err() == nil {
		fmt.Println("leading with token", leadership.Token())
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
	return nil
}

// shards is where a real service would load and unload the data of its partitions.
type shards struct{}

// OnAssigned implements client.PoolHandler.
func (shards) OnAssigned(_ context.Context, partition int, token uint64) {
	fmt.Println("serving partition", partition, "with token", token)
}

// OnRevoked implements client.PoolHandler.
func (shards) OnRevoked(_ context.Context, partition int, _ uint64) {
	fmt.Println("released partition", partition)
}
