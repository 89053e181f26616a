package embedded

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/fingerprint"
)

// selfReport implements raftnode.SelfReport.
func (n *Node) selfReport() (settings map[string]string, warnings []string) {
	for _, certificate := range n.expiries() {
		if time.Until(certificate.Expires) < expiryWarningPeriod {
			warnings = append(warnings, fmt.Sprintf("its %s is valid only until %s; replace it",
				certificate.Flag, certificate.Expires.UTC().Format(time.RFC3339)))
		}
	}
	return n.settingsInUse(), warnings
}

// settingsInUse returns the value of transport.Status.Settings.
func (n *Node) settingsInUse() map[string]string {
	auth, peer, config := n.access.load(), n.raft.PeerCertificates(), *n.config
	loaded := auth.source
	if loaded == nil { // the node is from Open
		return nil
	}
	// A node needs the first four only to start, so a change needs no restart.
	config.Join, config.BootstrapExpect = loaded.Join, loaded.BootstrapExpect
	config.TokensFromClock, config.SmallTokens = loaded.TokensFromClock, loaded.SmallTokens
	config.GrantAfter = loaded.GrantAfter
	config.TLSClientCA = loaded.TLSClientCA
	var overridden []string
	stored, _ := n.raft.Users()
	for _, user := range stored {
		if slices.ContainsFunc(auth.users, func(u access.User) bool { return u.Name == user.Name }) {
			overridden = append(overridden, user.Name)
		}
	}
	settings := config.settings()
	maps.Copy(settings, config.ProgramSettings)
	maps.Copy(settings, map[string]string{
		"users-file":       fingerprint.Users(auth.users),
		"overridden-users": strings.Join(overridden, " "),
		"gossip-key":       fingerprint.Keys(loaded.GossipKeys),
		"tls-cert":         fingerprint.Certificates(auth.chain),
		"peer-tls-cert":    fingerprint.Certificates(peer.Chain),
		"peer-tls-ca":      fingerprint.Certificates(peer.Authorities),
	})
	return settings
}
