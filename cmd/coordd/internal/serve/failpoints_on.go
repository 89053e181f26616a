//go:build failpoints

package serve

import (
	"github.com/coordd/coordd/cmd/coordd/internal/failpoints"
	"github.com/coordd/coordd/raftnode"
)

// installFailpoints lets tests skew the node's clock and choose where it crashes.
func installFailpoints(config *raftnode.Config) error { return failpoints.Install(config) }
