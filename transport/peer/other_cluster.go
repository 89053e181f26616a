package peer

import "strings"

// declaredPrefix is part of the protocol: it begins the reason of RefusedReplaced. Release 4ddb9c23
// sends that code without the prefix after any restore, and would ignore a new code.
const declaredPrefix = "an operator declared that "

// DeclaresReplacement reports whether the peer refused because an operator has declared this
// node's cluster replaced.
func (r *Refusal) DeclaresReplacement() bool {
	return r.ByPeer && r.Code == RefusedReplaced && strings.HasPrefix(r.Reason, declaredPrefix)
}

// checkOtherCluster reports a node of another cluster with this cluster's name to
// Config.OtherCluster. It returns a refusal if this cluster has replaced the node's, and nil
// otherwise.
func (p *Port) checkOtherCluster(self, remote Identity) *Refusal {
	if p.config.OtherCluster == nil || remote.ClusterName != self.ClusterName ||
		remote.ClusterID == "" || remote.ClusterID == self.ClusterID {
		return nil
	}
	if replaced := p.config.OtherCluster(remote); !replaced {
		return nil
	}
	return refuse(RefusedReplaced, declaredPrefix+"cluster %s was replaced by cluster %s, which "+
		"runs at %s", remote.ClusterID, self.ClusterID, self.Address)
}
