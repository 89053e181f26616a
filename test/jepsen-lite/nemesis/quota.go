package nemesis

import (
	"context"
	"errors"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// OfJobs are the nemeses that only the workload jobs is made for.
func OfJobs() []Nemesis {
	return []Nemesis{{
		Name: "quota-full", Row: 34, Guarded: true, Workload: workload.Jobs, Inject: fillQuotas,
		About: "the clients' user gets a quota of locks, and then of requests, that it exceeds",
	}}
}

func fillQuotas(ctx context.Context, env *Env) error {
	user, _ := env.Access.ClientLogin()
	for _, quota := range []struct{ full, none string }{
		{"locks=1", "locks=0"}, {"requests=3", "requests=0"},
	} {
		env.Printf("%s has the quota %s", user, quota.full)
		err := errors.Join(
			env.repeat(ctx, "ACL", "SETUSER", user, quota.full),
			cluster.Pause(ctx, env.Hold),
			env.repeat(context.WithoutCancel(ctx), "ACL", "SETUSER", user, quota.none))
		if err != nil {
			return err
		}
	}
	return nil
}
