package embedded

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/transport/peer"
)

// restartCheckTimeout leaves time to answer within the second that a survey allows.
const restartCheckTimeout = 700 * time.Millisecond

// restartCheck finds out whether a running node would start again from its files.
type restartCheck struct {
	node    *Node
	started raftnode.Config

	turn    chan struct{} // held by the one check that reads files; it guards the fields below
	watched os.FileInfo   // Config.WatchFile when next was read
	next    *Config
}

func newRestartCheck(node *Node, started raftnode.Config) *restartCheck {
	return &restartCheck{node: node, started: started, turn: make(chan struct{}, 1)}
}

// run implements raftnode.RestartCheck. A file system that hangs blocks one goroutine at most.
func (r *restartCheck) run() (peer.Certificates, []string) {
	// The node still serves during its shutdown delay, but a second one must not stop.
	if r.node.stopping.Load() {
		return peer.Certificates{}, []string{"it is shutting down; wait until it has restarted"}
	}
	type result struct {
		certificates peer.Certificates
		problems     []string
	}
	done, timeout := make(chan result, 1), time.NewTimer(restartCheckTimeout)
	defer timeout.Stop()
	select {
	case r.turn <- struct{}{}:
		go func() {
			defer func() { <-r.turn }()
			certificates, problems := r.readFiles()
			done <- result{certificates, problems}
		}()
		select {
		case got := <-done:
			return got.certificates, got.problems
		case <-timeout.C:
		}
	case <-timeout.C:
	}
	return peer.Certificates{}, []string{fmt.Sprintf("it could not read its settings and "+
		"certificates within %s; check their file system and the machine's load", restartCheckTimeout)}
}

func (r *restartCheck) readFiles() (certificates peer.Certificates, problems []string) {
	var auth accessSettings
	next, err := r.settings()
	if err == nil && next.DataDir != "" { // a node from Open has only the Raft node's settings
		auth, certificates, err = next.loadAll()
		problems = r.changes(&next)
	}
	if err == nil && next.peerTLSSet() == 0 && r.node.config.peerTLSSet() == 0 &&
		r.started.TLS != nil {
		certificates, err = peer.ReadCertificates(*r.started.TLS, r.started.ClusterName)
	}
	if err != nil {
		return peer.Certificates{}, []string{fmt.Sprintf("it would not start again: %v; correct that "+
			"before any node restarts, for example with the current files of coordd init", err)}
	}
	if len(auth.chain) > 0 && time.Now().After(auth.chain[0].NotAfter) {
		problems = append(problems, "clients refuse its tls-cert, which has expired; renew it, for "+
			"example with coordd init --renew")
	}
	return certificates, problems
}

// settings returns the settings of the next start. It calls Config.Reread only after a change of
// the file that it reads, because a program may get them from a slow source.
func (r *restartCheck) settings() (next Config, err error) {
	first := r.node.config
	if first.Reread == nil || first.WatchFile == "" {
		r.node.reloader.mu.Lock()
		reloaded := r.node.reloader.config
		r.node.reloader.mu.Unlock()
		next = *first
		next.UsersFile, next.TLSClientCA = reloaded.UsersFile, reloaded.TLSClientCA
		next.TLSCert, next.TLSKey = reloaded.TLSCert, reloaded.TLSKey
	} else {
		info, _ := os.Stat(first.WatchFile)
		if r.next == nil || !sameFile(info, r.watched) {
			r.node.reloader.mu.Lock() // Reread need not be safe for concurrent use
			read, err := first.reread()
			r.node.reloader.mu.Unlock()
			if err != nil {
				return next, err
			}
			r.next, r.watched = read, info
		}
		next = *r.next
	}
	next.Logger = slog.New(slog.DiscardHandler)
	return next, nil
}

// changes describes the valid settings with which this node would not rejoin its cluster.
func (r *restartCheck) changes(next *Config) (problems []string) {
	first, status := r.node.config, r.node.Status()
	sameDir := filepath.Clean(next.DataDir) == filepath.Clean(first.DataDir)
	for _, setting := range []struct {
		name    string
		changed bool
	}{
		{"cluster-name", next.ClusterName != first.ClusterName},
		{"node-id", next.NodeID != "" && next.NodeID != status.NodeID},
		{"data-dir", !sameDir && isUnused(next.DataDir)},
		{"peer-tls-cert", next.peerTLSSet() != first.peerTLSSet()},
		{"machine-version", next.MachineVersion != 0 && next.MachineVersion < int(status.MachineVersion)},
	} {
		if setting.changed {
			problems = append(problems, fmt.Sprintf("it would not rejoin the cluster after a restart, "+
				"because its setting %s has changed; restore that setting", setting.name))
		}
	}
	return problems
}
