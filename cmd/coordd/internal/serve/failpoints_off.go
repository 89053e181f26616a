//go:build !failpoints

package serve

import "github.com/coordd/coordd/raftnode"

// installFailpoints does nothing in the default build.
func installFailpoints(*raftnode.Config) error { return nil }
