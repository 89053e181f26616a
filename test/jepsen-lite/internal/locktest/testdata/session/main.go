// Command session is a correct worker that uses a session of the Go client.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/coordd/coordd/client"
)

func main() {
	for ; ; time.Sleep(200 * time.Millisecond) {
		log.Print(run(context.Background()))
	}
}

func run(ctx context.Context) error {
	cluster, err := client.Dial(ctx, client.Options{Endpoints: []string{os.Getenv("LOCK_SERVERS")}})
	if err != nil {
		return err
	}
	defer cluster.Close()
	session, err := cluster.OpenSession(ctx, client.SessionOptions{TTL: 5 * time.Second})
	for err == nil {
		err = session.Do(ctx, "job", func(_ context.Context, token uint64) error {
			fmt.Println("begin", token)
			_, _ = fmt.Scanln(new(string))
			time.Sleep(300 * time.Millisecond)
			fmt.Println("end")
			_, err := fmt.Scanln(new(string))
			return err
		})
	}
	return err
}
