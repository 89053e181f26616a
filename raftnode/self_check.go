package raftnode

import (
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/raftnode/gossip"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// RestartCheck returns the certificates with which a node would start again, and a sentence with a
// remedy for each fault that it would meet. It may be called concurrently.
type RestartCheck func() (next peer.Certificates, problems []string)

// SetRestartCheck sets the check that this node makes for every survey. Without one, a survey
// compares the certificates in use.
func (n *Node) SetRestartCheck(check RestartCheck) { n.restartCheck.Store(&check) }

// SelfReport returns a node's Settings and Warnings of [transport.Status]. It may be called
// concurrently.
type SelfReport func() (settings map[string]string, warnings []string)

// SetSelfReport sets the report that this node adds to every survey.
func (n *Node) SetSelfReport(report SelfReport) { n.selfReport.Store(&report) }

// PeerCertificates returns the certificates that the peer port uses for new connections.
func (n *Node) PeerCertificates() peer.Certificates { return n.port.Certificates() }

// ReloadPeerTLS reads the files of Config.TLS now, which the node otherwise does when it needs them
// and they have changed. After an error, the previous certificates stay in use.
func (n *Node) ReloadPeerTLS() error { return n.port.ReloadTLS() }

// selfCheck is what a member contributes to a survey, beyond its status.
type selfCheck struct {
	Problems []string          `json:"problems,omitempty"`
	Warnings []string          `json:"warnings,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
	// Chain and Authorities are the member's certificates for its next connection, in DER. Open
	// connections prove nothing about them.
	Chain       [][]byte `json:"chain,omitempty"`
	Authorities [][]byte `json:"authorities,omitempty"`
	// Gossip is the state of each member in this member's gossip, or nil without gossip.
	Gossip map[string]string `json:"gossip,omitempty"`
	// Unresolved has the error for each member whose host name this member has not resolved for
	// unresolvedLimit, by node ID.
	Unresolved map[string]string `json:"unresolved,omitempty"`
}

// checkedStatus is the response to classStatus.
type checkedStatus struct {
	*transport.Status
	Check *selfCheck `json:"check,omitempty"`
}

type checkedHealth struct {
	transport.Health
	check *selfCheck // nil if the member has not sent one
}

func (n *Node) checkSelf(status transport.Status) *selfCheck {
	check, certificates := new(selfCheck), n.PeerCertificates()
	if restart := n.restartCheck.Load(); restart != nil {
		certificates, check.Problems = (*restart)()
	}
	if report := n.selfReport.Load(); report != nil {
		check.Settings, check.Warnings = (*report)()
	}
	if _, err := n.stores.SnapshotFailures(); err != nil {
		check.Warnings = append(slices.Clone(check.Warnings), fmt.Sprintf("its last snapshot failed "+
			"(%v); its log grows until a snapshot succeeds, so check its disk and the free space", err))
	}
	check.Unresolved = n.unresolvedMembers(dial.Default)
	for _, certificate := range certificates.Chain {
		check.Chain = append(check.Chain, certificate.Raw)
	}
	for _, certificate := range certificates.Authorities {
		check.Authorities = append(check.Authorities, certificate.Raw)
	}
	if n.gossip != nil {
		check.Gossip = map[string]string{}
		for _, member := range status.Members {
			check.Gossip[member.NodeID] = member.Gossip
		}
	}
	return check
}

// addProblems compares what the members have reported, and completes the Status of each.
func addProblems(all []transport.Health, checks []*selfCheck) {
	for i, check := range checks {
		if check == nil {
			continue
		}
		var refusing, missing []string
		for j, other := range checks {
			if other == nil || j == i {
				continue
			}
			if !other.accepts(check) {
				refusing = append(refusing, all[j].PeerAddress)
			}
			if state, known := other.Gossip[all[i].NodeID]; known && check.Gossip != nil &&
				state != string(gossip.Alive) {
				missing = append(missing, all[j].PeerAddress)
			}
		}
		problems := slices.Clone(check.Problems)
		if len(refusing) > 0 {
			problems = append(problems, fmt.Sprintf("the members at %v will refuse its peer certificate "+
				"at the next connection; give every node a peer-tls-ca with the authority of every "+
				"peer-tls-cert, as in the current files of coordd init", refusing))
		}
		if len(missing) > 0 {
			problems = append(problems, fmt.Sprintf("it answers on the peer port, but is not alive in the "+
				"gossip of the members at %v; check gossip-key, advertise-gossip-addr and join, and open "+
				"the gossip port for TCP and UDP", missing))
		}
		all[i].Status.Problems = problems
		all[i].Status.Warnings, all[i].Status.Settings = check.Warnings, check.Settings
	}
}

// accepts reports whether a member's authorities accept the certificate of another. A member whose
// files cannot be read has reported that itself.
func (c *selfCheck) accepts(other *selfCheck) bool {
	authorities, _ := x509.ParseCertificates(slices.Concat(c.Authorities...))
	chain, _ := x509.ParseCertificates(slices.Concat(other.Chain...))
	if len(authorities) == 0 || len(chain) == 0 {
		return true
	}
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	for _, certificate := range authorities {
		options.Roots.AddCert(certificate)
	}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	_, err := chain[0].Verify(options)
	return err == nil
}
