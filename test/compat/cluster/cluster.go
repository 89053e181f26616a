package cluster

import (
	"context"
	"path/filepath"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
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
	// strictProxy keeps the load balancer from trying a second node.
	strictProxy bool
}

// StartCoordd founds a cluster and puts the load balancer in front of its nodes.
func StartCoordd(
	ctx context.Context, group *process.Group, plan localcluster.Plan,
) (*Cluster, error) {
	plan.WholeLog = !plan.Secure // secure nodes run as in production
	nodes, err := localcluster.Found(ctx, group, plan)
	if err != nil {
		return nil, err
	}
	cluster := &Cluster{Cluster: *nodes, IsCoordd: true, Binary: plan.Binary}
	return cluster, cluster.startProxy(ctx, group, plan.Folder)
}

// StartWithoutRetries is StartCoordd with a load balancer that follows /readyz and never tries a
// second node.
func StartWithoutRetries(
	ctx context.Context, group *process.Group, plan localcluster.Plan,
) (*Cluster, error) {
	plan.WholeLog = !plan.Secure // secure nodes run as in production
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
	address, err := freeport.Address()
	if err != nil {
		return nil, err
	}
	data := filepath.Join(folder, name)
	spec, err := localcluster.RedisSpec(name, address, data, settings...)
	if err != nil {
		return nil, err
	}
	node := &localcluster.Node{
		Name: name, RedisAddr: address, DataDir: data, Group: group, Asked: redisStatus, Spec: spec,
	}
	cluster := &Cluster{Address: address}
	cluster.Nodes = []*localcluster.Node{node}
	return cluster, cluster.Start(ctx)
}
