package client_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/coordd/coordd/client"
)

// A restarted process keeps the locks of its predecessor.
func ExampleClient_ResumeSession() {
	endpoint, stop := startExampleNode()
	defer stop()
	dir, err := os.MkdirTemp("", "coordd-example-")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()
	ctx, path := context.Background(), filepath.Join(dir, "session")

	for _, process := range []string{"first", "second"} {
		cluster, err := client.Dial(ctx, client.Options{Endpoints: []string{endpoint}})
		must(err)
		options := client.SessionOptions{TTL: 20 * time.Second}
		session, held, err := cluster.ResumeSession(ctx, path, options)
		must(err)
		fmt.Println(process, "process finds", len(held))
		if len(held) == 0 {
			_, err = session.Lock(ctx, "nightly-report")
			must(err)
		}
		must(cluster.Close()) // without Session.Close, so the lock stays
	}
	// Output:
	// first process finds 0
	// second process finds 1
}
