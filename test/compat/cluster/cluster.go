package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/process"
	"github.com/coordd/coordd/internal/testkit/localcluster"
)

// Cluster is a set of servers behind one address.
type Cluster struct {
	localcluster.Cluster
	// Address is the one address that clients are given.
	Address string
	// BadLine leads there too, and loses answers; see [Cluster.LoseAnswers]. Empty: there is none.
	BadLine string
	line    *lossyProxy
	// IsCoordd is false for the redis-server control.
	IsCoordd bool
	// Binary is the coordd program, empty for the control.
	Binary string
	// replicated is true for a redis-server with a replica.
	replicated bool
	// strictProxy selects strictProxyConfig.
	strictProxy bool
}

// StartCoordd founds a cluster and puts the load balancer in front of its nodes.
func StartCoordd(
	ctx context.Context, group *process.Group, plan localcluster.Plan,
) (*Cluster, error) {
	nodes, err := localcluster.Found(ctx, group, plan)
	if err != nil {
		return nil, err
	}
	cluster := &Cluster{Cluster: *nodes, IsCoordd: true, Binary: plan.Binary}
	return cluster, cluster.startProxy(ctx, group, plan.Folder)
}

// StartWithoutRetries is StartCoordd with a load balancer that follows /readyz and never tries a
// second node. It fails if haproxy is not installed.
func StartWithoutRetries(
	ctx context.Context, group *process.Group, plan localcluster.Plan,
) (*Cluster, error) {
	if _, err := exec.LookPath("haproxy"); err != nil {
		return nil, fmt.Errorf("haproxy is not installed (Debian: apt-get install haproxy): %w", err)
	}
	nodes, err := localcluster.Found(ctx, group, plan)
	if err != nil {
		return nil, err
	}
	cluster := &Cluster{Cluster: *nodes, IsCoordd: true, Binary: plan.Binary, strictProxy: true}
	return cluster, cluster.startProxy(ctx, group, plan.Folder)
}

// StartRedis starts one redis-server with the given extra settings ("--name",
// "value", ...) and no load balancer.
func StartRedis(ctx context.Context, group *process.Group, folder, name string, settings ...string) (*Cluster, error) {
	path, err := exec.LookPath("redis-server")
	if err != nil {
		return nil, fmt.Errorf("redis-server is not installed (Debian: apt-get install redis-server): %w", err)
	}
	address, err := freeport.Address()
	if err != nil {
		return nil, err
	}
	data := filepath.Join(folder, name)
	if err := os.MkdirAll(data, 0o755); err != nil {
		return nil, err
	}
	_, port, _ := strings.Cut(address, ":")
	node := &localcluster.Node{
		Name: name, RedisAddr: address, DataDir: data, Group: group, Asked: redisStatus,
		Spec: process.Spec{Name: name, Path: path, Args: append([]string{
			"--port", port, "--bind", "127.0.0.1", "--dir", data, "--save", "", "--daemonize", "no",
		}, settings...)},
	}
	cluster := &Cluster{Address: address}
	cluster.Nodes = []*localcluster.Node{node}
	return cluster, cluster.Start(ctx)
}
