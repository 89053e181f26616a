package bootstrap

import (
	"context"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
)

// probeInterval is how often a node that waits for the bootstrap tries the other nodes' peer ports.
const probeInterval = 10 * time.Second

// probeCandidates calls the other empty nodes until ctx ends, only so that failures are logged. The
// protocol lets just one node call, and an operator may read the log of any.
func (f *Founding) probeCandidates(ctx context.Context) {
	for syncutil.Sleep(ctx, probeInterval); ctx.Err() == nil; syncutil.Sleep(ctx, probeInterval) {
		f.callAll(ctx, askCluster, candidates(f.view()))
	}
}

// logSilence logs a failed call, once a minute for each address. The first line is no warning,
// because the other node may be starting or stopping.
func (f *Founding) logSilence(address string, err error) {
	skipped, due := f.silent.Note(address, time.Now())
	if !due {
		return
	}
	log := f.config.Logger.Warn
	if skipped == 0 {
		log = f.config.Logger.Info
	}
	log("a node does not answer on its peer port; if it is running, check the firewall and the MTU",
		"address", address, "error", err)
}
