// The program for the Go client; see the package comment of rehearsal.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"

	"github.com/coordd/coordd/client"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	locker := must(client.NewLocker(must(client.OptionsFromEnv()), client.SessionOptions{}))
	var count atomic.Int64
	work := func(context.Context, uint64) error {
		count.Add(1)
		return nil
	}
	for i := range must(strconv.Atoi(os.Args[2])) {
		go func() {
			for name := fmt.Sprint(os.Getpid(), ":", i); ; {
				must(0, locker.Do(context.Background(), name, work))
			}
		}()
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fmt.Println(count.Load())
	}
}
