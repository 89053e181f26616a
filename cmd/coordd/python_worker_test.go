//go:build integration && unix

package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
)

// The example worker loses no count while its partitions move to a second worker and stay there.
func TestPythonWorkerExample(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("python3 is not installed")
	}
	endpoints, database := documentedCluster(t), filepath.Join(t.TempDir(), "views.db")
	pool := func(arguments ...string) *exec.Cmd {
		command := exec.Command("coordd", append([]string{"pool"}, arguments...)...)
		command.Env, command.Stderr = append(os.Environ(), "COORDD_ENDPOINTS="+endpoints), t.Output()
		return command
	}
	if err := pool("create", "views", "--partitions", "8", "--warmup", "1h").Run(); err != nil {
		t.Fatal(err)
	}
	start := func(id string) (worker *exec.Cmd, address string) {
		address, err := freeport.Address()
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ := net.SplitHostPort(address)
		worker = pool("work", "views", "--id", id, "--address", address, "--ttl", "1m", "--",
			"python3", "../../examples/python-worker/worker.py", port, database)
		if err := worker.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = worker.Process.Kill(), worker.Wait() })
		return worker, address
	}
	views := 0
	// viewAll counts one view of each page, and returns the addresses that served them.
	viewAll := func(address string) map[string]bool {
		views++
		servers := map[string]bool{}
		for page := range 20 {
			servers[view(t, fmt.Sprintf("http://%s/views/page-%d", address, page), views)] = true
		}
		return servers
	}
	first, firstAddress := start("first")
	viewAll(firstAddress)
	_, secondAddress := start("second")
	for deadline := time.Now().Add(awaitTimeout); len(viewAll(secondAddress)) < 2; {
		if time.Now().After(deadline) {
			t.Fatal("the second worker serves nothing")
		}
	}
	if err := first.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := first.Wait(); err != nil {
		t.Fatalf("the first worker did not leave cleanly: %v", err)
	}
	if servers := viewAll(secondAddress); len(servers) != 1 || !servers[secondAddress] {
		t.Errorf("served by %v", servers)
	}
}

// view posts to url until a worker counts the view, checks the count, and returns that worker.
func view(t *testing.T, url string, want int) (server string) {
	t.Helper()
	for deadline := time.Now().Add(awaitTimeout); time.Now().Before(deadline); {
		if response, err := http.Post(url, "", nil); err == nil {
			var counted struct{ Views int }
			err := json.NewDecoder(response.Body).Decode(&counted)
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				if err != nil || counted.Views != want {
					t.Fatalf("%s has %d views, want %d: %v", url, counted.Views, want, err)
				}
				return response.Request.URL.Host
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Fatalf("no worker serves %s", url)
	return ""
}
