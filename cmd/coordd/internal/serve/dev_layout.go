package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/durable"
	"github.com/coordd/coordd/internal/options"
)

// devLayoutFile stores the devLayout in a persistent data directory.
const devLayoutFile = "dev.json"

// devLayout is what a restart must preserve: the peer addresses in the cluster's Raft
// configuration.
type devLayout struct {
	PeerAddresses []string `json:"peer_addresses"`
}

// readDevLayout returns nil if the data directory is new or temporary.
func readDevLayout(dataDir string) (*devLayout, error) {
	if dataDir == "" {
		return nil, nil
	}
	path := filepath.Join(dataDir, devLayoutFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil,
			cli.Fail(cli.ExitCannotCreate, fmt.Errorf("the data directory cannot be used: %w", err))
	}
	layout := &devLayout{}
	if err := json.Unmarshal(text, layout); err != nil || len(layout.PeerAddresses) == 0 {
		return nil, cli.Fail(cli.ExitCannotCreate,
			fmt.Errorf("%s is damaged; it should list the peer addresses of the nodes", path))
	}
	return layout, nil
}

// check rejects a node count that differs from the stored one.
func (l *devLayout) check(nodes int) error {
	if l != nil && len(l.PeerAddresses) != nodes {
		return options.Configf("this data directory holds %d nodes, not %d: give --nodes %d, or "+
			"another --data-dir", len(l.PeerAddresses), nodes, len(l.PeerAddresses))
	}
	return nil
}

// peerAddress returns the peer address of node i. wanted comes from the flags; port 0 accepts any.
func (l *devLayout) peerAddress(i int, wanted string) (string, error) {
	switch {
	case l == nil || wanted == l.PeerAddresses[i]:
		return wanted, nil
	case strings.HasSuffix(wanted, ":0"):
		return l.PeerAddresses[i], nil
	}
	return "", options.Configf("node n%d in this data directory has the address %s and cannot move "+
		"to %s: use the --peer-port and --port-offset of its first start, or --peer-port 0",
		i+1, l.PeerAddresses[i], wanted)
}

// writeDevLayout stores the peer addresses. It runs before the first node starts.
func writeDevLayout(dataDir string, configs []embedded.Config) error {
	if dataDir == "" {
		return nil
	}
	layout := devLayout{}
	for _, config := range configs {
		layout.PeerAddresses = append(layout.PeerAddresses, config.PeerAddr)
	}
	text, err := json.Marshal(layout)
	if err == nil {
		err = durable.Replace(filepath.Join(dataDir, devLayoutFile), ".tmp", 0o600,
			durable.Content(append(text, '\n')))
	}
	return cli.Fail(cli.ExitCannotCreate, err)
}
