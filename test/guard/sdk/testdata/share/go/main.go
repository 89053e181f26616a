// Command share takes the arguments POOL and ID. The comment of the type sharedPool describes it.
// It runs no jobs, because it only shares the pool of the packages' programs.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coordd/coordd/client"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	database, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	must(err)
	database.SetMaxOpenConns(2)
	options, err := client.OptionsFromEnv()
	must(err)
	cluster, err := client.Dial(ctx, options)
	must(err)
	defer cluster.Close()
	pool := cluster.Pool(os.Args[1])
	_, err = pool.Create(ctx, client.PoolSettings{Partitions: 16})
	must(err)
	session := client.SessionOptions{TTL: 8 * time.Second}
	config := client.WorkerConfig{ID: os.Args[2], Session: session}
	must(pool.Run(ctx, config, func(ctx context.Context, partition int, token uint64) error {
		name := fmt.Sprint(pool.Name(), "/", partition)
		fmt.Println("started", name, token, time.Now().UnixMilli())
		defer func() { fmt.Println("stopped", name, token, time.Now().UnixMilli()) }()
		var step int
		err := database.QueryRow("SELECT last_step($1, $2)", name, token).Scan(&step)
		for err == nil && ctx.Err() == nil {
			time.Sleep(200 * time.Millisecond)
			err = database.QueryRow("SELECT add_step($1, $2, $3)", name, token, step+1).Scan(&step)
			if err == nil {
				fmt.Println("wrote", name, token, step)
			}
		}
		return err
	}))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
