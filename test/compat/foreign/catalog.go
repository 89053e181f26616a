package foreign

import (
	"fmt"
	"slices"
	"strings"
)

// Language is what a library is written in.
type Language string

// The languages of the libraries.
const (
	Go     Language = "Go"
	Python Language = "Python"
	Node   Language = "Node.js"
	Java   Language = "Java"
	PHP    Language = "PHP"
	Ruby   Language = "Ruby"
	Rust   Language = "Rust"
)

// Reach is what a client is told of the servers.
type Reach int

// The ways to reach them.
const (
	// OneAddress is that of the load balancer.
	OneAddress Reach = iota
	// EveryNode is for coordd's own client, which knows the nodes' addresses.
	EveryNode
	// EveryVote is for clients that vote among the nodes, each of which is a server of its own.
	EveryVote
	// BadLine is one address, from which the answer to each first SET … NX gets lost.
	BadLine
	// OneMaster is EveryNode for clients that need the nodes to run with --redis-replica-role.
	OneMaster
)

// Client is one foreign lock client.
type Client struct {
	Name     string
	Language Language
	// Library is what people call it, as the packages there are named; empty for idioms.
	Library string
	// What says which part of the library is used, or how.
	What string
	// Package is how the list of the language's packages names it.
	Package string
	Reach   Reach
	// Topology is true for clients that ask the servers which there are, as of a
	// cluster or a Sentinel. One plain redis-server has no answer.
	Topology bool
	// ComparesHolder is false for idioms whose release frees whoever holds the
	// lock, and whose lock's value does not tell its holder. They get names of
	// their own.
	ComparesHolder bool
	// Structured is true for locks that are no strings with the holder's value, or several. Other
	// libraries cannot share their names, and the log does not tell their holders.
	Structured bool
	// Fragile is true where a lost connection may cost a lock that has no time to live, or end the
	// client's process. Servers are killed beside it only when it is asked for by its full name.
	Fragile bool
	// runs is the name by which its program knows the client, if that is another.
	runs string
}

// Catalog lists every client, in the order in which it is reported.
var Catalog = slices.Concat(goClients, javaClients, pythonClients, nodeClients, otherClients)

// Native is coordd's own client, in both of its forms: with a session that is
// renewed and waits in queues, and with leases of their own.
var Native = []Client{
	{
		Name: "coordd-lock", Language: Go, What: "coordd's client: locks of a session",
		ComparesHolder: true, Reach: EveryNode,
	},
	{
		Name: "coordd-lease", Language: Go, What: "coordd's client: leases",
		ComparesHolder: true, Reach: EveryNode,
	},
}

// Select returns the clients whose names are listed, separated by commas; a
// name that is the beginning of others selects all of them. Empty selects all.
func Select(list string) ([]Client, error) {
	if list == "" {
		return Catalog, nil
	}
	var selected []Client
	for wanted := range strings.SplitSeq(list, ",") {
		before := len(selected)
		for _, client := range Catalog {
			if client.Name == wanted || strings.HasPrefix(client.Name, wanted+"-") {
				selected = append(selected, client)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("there is no client %q; there are %s", wanted, names())
		}
	}
	return selected, nil
}

// SelectLasting is Select for campaigns that kill servers. Empty leaves out clients that ask for
// the topology, since some go on for half a minute after the campaign, and those whose programs
// take long to start: they are run by name.
func SelectLasting(list string) ([]Client, error) {
	selected, err := Select(list)
	return slices.DeleteFunc(slices.Clone(selected), func(client Client) bool {
		brief := client.Topology || client.Language == Java || client.Reach != OneAddress
		named := slices.Contains(strings.Split(list, ","), client.Name)
		return client.Fragile && !named || list == "" && brief
	}), err
}

func names() string {
	all := make([]string, len(Catalog))
	for i, client := range Catalog {
		all[i] = client.Name
	}
	return strings.Join(all, ", ")
}
