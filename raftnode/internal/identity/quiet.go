package identity

import (
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/advice"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/coordd/coordd/transport"
)

const (
	// foundingQuiet is the default quiet period of a new cluster that may follow a lost one.
	foundingQuiet = time.Minute
	// firstInstallation is how soon after the creation of its authorities a new cluster counts as the
	// first with them. authority.CreatedAt assumes the backdating of coordd init, so an authority
	// that is not backdated gets an hour more.
	firstInstallation = time.Hour
)

// quietOfNewCluster returns how long a cluster that is created now grants nothing, and why. Its
// disks are empty, so only its settings and the age of its files can suggest an earlier cluster.
func (c *Cluster) quietOfNewCluster() (quiet time.Duration, why string) {
	switch {
	case c.config.GrantAfter != 0:
		return max(c.config.GrantAfter, 0), "grant-after is set"
	case c.config.Voters > 0:
		return foundingQuiet, "voters is set"
	}
	// Node certificates are renewed, so only new authorities show that no earlier cluster used them.
	for _, signer := range c.config.Authorities() {
		if c.config.WallClock().Sub(authority.CreatedAt(signer)) > firstInstallation {
			return foundingQuiet, "its certificate authority is not new, but valid since " +
				signer.NotBefore.UTC().Format(time.RFC3339)
		}
	}
	return 0, ""
}

// BeginQuiet starts the period in which a restored or new cluster grants nothing, because clients
// of a former cluster may still hold locks that its state lacks. It ends at an instant of
// replicated time, or at once if that is 0.
func (c *Cluster) BeginQuiet(until command.Instant) {
	c.restored.Store(len(c.config.Machine.Predecessors()) > 0)
	c.quietUntil.Store(int64(until))
}

// CheckGrants returns the error for a write during the quiet period or a suspension.
func (c *Cluster) CheckGrants(progress *replica.Progress) error {
	if err := c.suspension.check(); err != nil {
		return err
	}
	until := c.quietUntil.Load()
	if until == 0 {
		return nil
	}
	now := progress.Instant()
	if left := time.Duration(until-int64(now)) * time.Millisecond; left > 0 {
		cause := "this cluster is new, and clients of an earlier one may still hold locks"
		if c.restored.Load() {
			cause = "this cluster was restored from another, whose clients may still hold locks"
		}
		refusal := transport.Errorf(command.CodeNoLeader,
			"%s; "+advice.WaitAfterRestore+" %s more; retry then", cause,
			max(left.Round(time.Second), time.Second))
		refusal.ForClients = true
		return refusal
	}
	c.quietUntil.CompareAndSwap(until, 0)
	return nil
}
