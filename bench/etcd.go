package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"github.com/coordd/coordd/internal/checkout"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/process"
	"github.com/coordd/coordd/internal/testkit/localcluster"
)

// startEtcd measures etcd's mutex on three members. Each client has its own session, because
// goroutines of one session would share the lock.
func startEtcd(ctx context.Context, _ *plan, place *workplace) (system, error) {
	program := filepath.Join(place.folder, "etcd")
	rivals := filepath.Join(checkout.Root(ctx), "bench", "compare", "rivals")
	if err := localcluster.BuildProgram(ctx, rivals, "./etcdserver", program); err != nil {
		return nil, fmt.Errorf("%w: %w", errSkipped, err)
	}
	s := goSystem{}
	endpoints, err := startMembers(place, program, &s)
	if err != nil {
		return nil, err
	}
	clients := make([]*clientv3.Client, len(endpoints))
	for i, endpoint := range endpoints {
		clients[i], err = clientv3.New(clientv3.Config{
			Endpoints: []string{endpoint}, DialTimeout: startTimeout, Logger: zap.NewNop(),
		})
		if err != nil {
			return nil, err
		}
		ready, cancel := context.WithTimeout(ctx, startTimeout)
		_, err := clients[i].Get(ready, "bench")
		cancel()
		if err != nil {
			return nil, fmt.Errorf("etcd is not ready: %w", err)
		}
	}
	for i, endpoint := range endpoints { // a single client uses the leader, as with coordd
		status, err := clients[i].Status(ctx, endpoint)
		if err != nil {
			return nil, err
		}
		if status.Leader == status.Header.MemberId {
			clients[0], clients[i] = clients[i], clients[0]
		}
	}
	var mu sync.Mutex
	sessions := map[int]*concurrency.Session{}
	sessionOf := func(client int) (*concurrency.Session, error) {
		mu.Lock()
		defer mu.Unlock()
		if sessions[client] == nil {
			session, err := concurrency.NewSession(clients[client%len(clients)],
				concurrency.WithTTL(int(lockTTL/time.Second)))
			if err != nil {
				return nil, err
			}
			sessions[client] = session
		}
		return sessions[client], nil
	}
	s.cycle = func(ctx context.Context, client int, lock string) error {
		session, err := sessionOf(client)
		if err != nil {
			return err
		}
		mutex := concurrency.NewMutex(session, lock)
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		return mutex.Unlock(ctx)
	}
	return s, nil
}

// startTimeout is how long a member may take to become ready.
const startTimeout = 30 * time.Second

// startMembers starts three members with etcd's default settings.
func startMembers(place *workplace, program string, s *goSystem) (endpoints []string, err error) {
	var addresses [6]string // three client addresses, then three peer addresses
	for i := range addresses {
		address, err := freeport.Address()
		if err != nil {
			return nil, err
		}
		addresses[i] = "http://" + address
	}
	name := func(i int) string { return fmt.Sprintf("etcd-%d", i+1) }
	var all []string
	for i, peer := range addresses[3:] {
		all = append(all, name(i)+"="+peer)
	}
	for i, address := range addresses[:3] {
		peer := addresses[3+i]
		member, err := place.group.Start(process.Spec{Name: name(i), Path: program, Args: []string{
			"--name", name(i), "--data-dir", filepath.Join(place.folder, name(i)),
			"--log-level", "warn", "--listen-client-urls", address, "--advertise-client-urls", address,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", strings.Join(all, ","),
		}})
		if err != nil {
			return nil, err
		}
		s.servers = append(s.servers, member)
	}
	return addresses[:3], nil
}
