package run

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/jepsen-lite/access"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/nemesis"
)

// hasNemesis reports whether one of the plan's nemeses has a property.
func (p Plan) hasNemesis(property func(nemesis.Nemesis) bool) bool {
	return slices.ContainsFunc(p.Nemeses, func(name string) bool {
		chosen, err := nemesis.Find(name)
		return err == nil && property(chosen)
	})
}

// isGuarded reports whether the fleet or a nemesis needs a cluster with TLS and passwords.
func (p Plan) isGuarded() bool {
	return p.Fleet.Used() || p.hasNemesis(func(n nemesis.Nemesis) bool { return n.Guarded })
}

// guard runs coordd init unless the nodes stay plain, and says which it is.
func (r *run) guard(ctx context.Context) (*access.Access, error) {
	if !r.plan.Secure && !r.plan.isGuarded() {
		r.say("plain nodes, without TLS and users")
		return nil, nil
	}
	program := r.place.Binary
	if !access.CanUse(ctx, program) {
		if !r.plan.isGuarded() {
			r.say("plain nodes, without TLS and users, because this coordd is older than 0.6")
			r.verdict.Plan.Secure = false
			return nil, nil
		}
		var err error
		if program, err = localcluster.Build(ctx, filepath.Join(r.place.Out, DataFolder)); err != nil {
			return nil, fmt.Errorf("this run needs coordd init of 0.6 or later, and %s is older: %w",
				r.place.Binary, err)
		}
	}
	config := access.Config{
		Binary: program, Folder: filepath.Join(r.place.Out, DataFolder, "access"),
		Cluster: nemesis.ClusterName, Nodes: cluster.Names(r.plan.Nodes), Host: r.net.Host(),
		RSA:        r.plan.Fleet.Used(),
		OpenGossip: r.plan.hasNemesis(func(n nemesis.Nemesis) bool { return n.ForgesGossip }),
	}
	if r.plan.Secure {
		r.say("nodes from coordd init, with TLS and users")
	} else {
		r.say("nodes from coordd init, because the fleet or a fault needs TLS and users")
	}
	r.say("tokens-from-clock is off, so that the log can be replayed from its first entry")
	if config.OpenGossip {
		r.say("gossip is plain, because a fault must forge its messages")
	}
	return access.New(ctx, config)
}
