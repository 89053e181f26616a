package main

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/authority"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/options"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/transport/peer"
)

var certCommand = options.Command{
	Name:    "cert",
	Summary: "make certificates for the nodes of a first cluster",
	Usage:   []string{"HOST… [flags]"},
	Details: `Writes two authorities into the folder, one for nodes and one for what clients reach,
and for each HOST (a name or an IP address) a folder with the certificates of that node. Copy a
node's folder to its machine, and ca.pem to the clients. Keep nodes-ca.key and ca.key in a safe
place: whoever has them can join the cluster. With the same folder the command adds nodes, or
renews their certificates; nodes read new files within a minute.`,
	Examples: []options.Example{
		{Line: "coordd cert 10.0.0.1 10.0.0.2 10.0.0.3", Says: "for three machines"},
		{Line: "coordd cert --also locks.example.com db1 db2 db3", Says: "clients use a load balancer"},
	},
}

// The names of the authorities' files.
const (
	nodesAuthority   = "nodes-ca"
	clientsAuthority = "ca"
)

// maxCertificateDays is above what anybody should choose, and keeps the end within the calendar.
const maxCertificateDays = 3650

// issuing is what coordd cert was asked for.
type issuing struct {
	folder, clusterName string
	also                options.List
	days                options.Number
	hosts               []string
}

func runCert(_ context.Context, env *cli.Env, arguments []string) error {
	set := options.New(certCommand)
	i := &issuing{days: options.Number{Value: 365, AtLeast: 1, AtMost: maxCertificateDays}}
	i.also.Placeholder = "HOST"
	set.StringVar(&i.folder, "dir", "certs", "the folder with the authorities")
	set.StringVar(&i.clusterName, "cluster-name", raftnode.DefaultClusterName,
		"as the nodes have it")
	set.Var(&i.also, "also", "another host by which clients reach any node; may be repeated")
	set.Var(&i.days, "days", "how long the certificates of nodes last")
	hosts, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	if i.hosts = hosts; len(hosts) == 0 {
		return options.Usagef("cert needs the hosts of the nodes, as names or IP addresses")
	}
	for _, host := range append(hosts, i.also.Values...) {
		if err := checkHost(host); err != nil {
			return err
		}
	}
	told, err := i.issue()
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(env.Stdout, told)
	return err
}

// checkHost refuses what is no host, and what would not be the name of a folder.
func checkHost(host string) error {
	if net.ParseIP(host) != nil {
		return nil
	}
	if host == "" || strings.ContainsAny(host, `/\: *`) || strings.Trim(host, ".") != host {
		return options.Usagef("%q is not a host: give a name such as db1, or an IP address", host)
	}
	return nil
}

// issue writes everything and says what to do with it.
func (i *issuing) issue() (told string, err error) {
	nodes, _, err := authority.Open(i.folder, nodesAuthority, "nodes of "+i.clusterName)
	if err != nil {
		return "", err
	}
	clients, _, err := authority.Open(i.folder, clientsAuthority, "coordd "+i.clusterName)
	if err != nil {
		return "", err
	}
	life := time.Duration(i.days.Value) * 24 * time.Hour
	for _, host := range i.hosts {
		folder := filepath.Join(i.folder, strings.ReplaceAll(host, ":", "-"))
		node := authority.Request{
			Subject: host, Hosts: []string{host}, URI: peer.RoleURI(i.clusterName), Life: life,
		}
		if err := nodes.Issue(filepath.Join(folder, "node"), node); err != nil {
			return "", err
		}
		if err := nodes.Publish(filepath.Join(folder, nodesAuthority+".pem")); err != nil {
			return "", err
		}
		server := authority.Request{
			Subject: host, Hosts: append([]string{host}, i.also.Values...), Life: life,
		}
		if err := clients.Issue(filepath.Join(folder, "server"), server); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf(`Certificates for %s are in %s, for %d days. In the configuration of each node:

tls-cert = "server.pem"
tls-key = "server.key"
peer-tls-cert = "node.pem"
peer-tls-key = "node.key"
peer-tls-ca = "%s.pem"

Clients trust %s.pem.
`, strings.Join(i.hosts, ", "), i.folder, i.days.Value, nodesAuthority, clientsAuthority), nil
}
