package serve

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/transport"
)

// devReport prints the addresses of the nodes, as text or JSON.
type devReport struct {
	env    *cli.Env
	asJSON bool
	kept   bool
	dir    string
}

// devNode is one node in the report.
type devNode struct {
	NodeID string `json:"node_id"`
	Redis  string `json:"redis_address"`
	HTTP   string `json:"http_address"`
	Peer   string `json:"peer_address"`
	Gossip string `json:"gossip_address"`
	Leader bool   `json:"leader"`
}

func (r *devReport) waiting(reason string) {
	fmt.Fprintf(r.env.Stderr, "coordd: not ready yet: %s\n", reason)
}

func (r *devReport) ready(cluster *devCluster, took time.Duration) {
	var nodes []devNode
	var endpoints []string
	for _, node := range cluster.nodes {
		status := node.Status()
		endpoints = append(endpoints, node.Endpoint())
		nodes = append(nodes, devNode{
			NodeID: status.NodeID, Redis: node.Endpoint(), HTTP: node.HTTPAddr(),
			Peer: node.PeerAddr(), Gossip: node.GossipAddr(),
			Leader: status.Role == transport.RoleLeader,
		})
	}
	if r.asJSON {
		_ = json.NewEncoder(r.env.Stdout).Encode(map[string]any{"ready": true, "data_dir": r.dir,
			"nodes": nodes})
		return
	}
	fmt.Fprint(r.env.Stdout, devText(r.env.Color(), nodes, endpoints, r.dataLine(), took))
}

func (r *devReport) dataLine() string {
	if r.kept {
		return r.dir
	}
	return r.dir + " (removed at the end; --data-dir keeps it)"
}

func devText(
	color bool, nodes []devNode, endpoints []string, data string, took time.Duration,
) string {
	var text strings.Builder
	fmt.Fprintf(&text, "coordd: %d nodes, ready after %.1f s\n\n", len(nodes), took.Seconds())
	t := table.New(color, "NODE", "REDIS", "HTTP", "PEER", "GOSSIP", "ROLE")
	for _, node := range nodes {
		role := table.Plain("follower")
		if node.Leader {
			role = table.Good("leader")
		}
		t.Row(table.Plain(node.NodeID), table.Plain(node.Redis), table.Plain(node.HTTP),
			table.Plain(node.Peer), table.Plain(node.Gossip), role)
	}
	text.WriteString(t.String())
	program := programName()
	where := ""
	if !strings.HasPrefix(strings.Join(endpoint.Default, ",")+",", strings.Join(endpoints, ",")+",") {
		where = "--endpoints " + strings.Join(endpoints, ",") + " "
	}
	fmt.Fprintf(&text, "\ndata: %s\n\nLook, in a browser:\n  http://%s/\n", data, nodes[0].HTTP)
	fmt.Fprintf(&text, "\nTry, in another terminal:\n  %[1]s cli %[2]sSET job me NX PX 30000\n"+
		"  %[1]s cli %[2]sFENCE job me\n\nCtrl-C stops all nodes.\n", program, where)
	return text.String()
}

// programName returns the command that runs this program. "go run" leaves no binary behind.
func programName() string {
	if path, err := os.Executable(); err == nil && strings.Contains(path, "go-build") {
		return "go run ./cmd/coordd"
	}
	return "coordd"
}

func (r *devReport) stopping() {
	if !r.asJSON {
		fmt.Fprintln(r.env.Stdout, "stopping")
	}
}
