package poolhttp_test

import (
	"errors"
	"net/http"
	"strconv"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/client/poolhttp"
)

func TestParkedPartitionIsNamed(t *testing.T) {
	t.Parallel()
	cluster := clienttest.Start(t).Client()
	pool := cluster.Pool("users")
	_, err := pool.Create(t.Context(), client.PoolSettings{Partitions: 4, Debounce: -1})
	if err != nil {
		t.Fatal(err)
	}
	worker := startWorker(t, pool, "one")
	router, partition := worker.Router(), strconv.Itoa(worker.Partition("ann"))
	await(t, "it serves all", func() bool { return len(worker.Owned()) == 4 })
	_, err = cluster.Do(t.Context(), "POOL.PARK", "users", partition, "REASON", "a bad record")
	if err != nil {
		t.Fatal(err)
	}
	await(t, "it is parked", func() bool {
		return len(worker.Owned()) == 3 && router.Lookup("ann").Parked
	})

	connections := &http.Transport{}
	defer connections.CloseIdleConnections()
	url := "http://" + router.Members()[0].Address + "/?user=ann"
	routed := &poolhttp.Transport{Router: router, Key: byUser, Base: connections}
	if _, err := (&http.Client{Transport: routed}).Get(url); !errors.Is(err, client.ErrParked) {
		t.Errorf("through the router: %v", err)
	}
	answer, err := (&http.Client{Transport: connections}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	parked := answer.Header.Get(poolhttp.HeaderParked)
	if answer.StatusCode != http.StatusMisdirectedRequest || parked != "1" {
		t.Errorf("at the worker: %s with %v", answer.Status, answer.Header)
	}
}
