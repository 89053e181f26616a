package peer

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
	return refuse(RefusedReplaced, "cluster %s was replaced by cluster %s, which was restored or "+
		"recovered from it and runs at %s", remote.ClusterID, self.ClusterID, self.Address)
}
