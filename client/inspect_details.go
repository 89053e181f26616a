package client

import (
	"context"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Origin is the connection through which a lock was taken or a session was renewed. The zero value
// means that no node knows it, or that the user may not see it.
type Origin struct {
	Name    string // from CLIENT SETNAME
	Library string // from CLIENT SETINFO or the User-Agent header
	User    string
	Address string // as the node sees it
	NodeID  string // of the node that served the client
	Renewed bool   // the client extended the TTL of a Redis key whose creator is unknown
}

// KeyMember is a field of a Redis hash, or a member of a set or sorted set. Its texts are cut off
// after 256 bytes.
type KeyMember struct {
	Member string
	Value  string // of a field, or the score of a member
	Origin Origin // the client that wrote it last
}

// LockDetails is a LockInfo with the clients of its holders, and the content of a Redis key.
type LockDetails struct {
	LockInfo
	Held    time.Duration     // since the oldest grant; 0 if it is unknown or not held
	Origins map[string]Origin // of native holders and waiters, by their ID

	Type       string      // of a Redis key, as TYPE reports it; otherwise empty
	Value      string      // of a string, at most 256 bytes
	Origin     Origin      // the client that created the Redis key
	Members    []KeyMember // at most 100
	MembersAll int         // size of a collection

	// OtherNames are the other names of a multi-lock that is held, as far as the user may see them.
	// OtherNamesAll counts all of them.
	OtherNames    []string
	OtherNamesAll int

	MissingNodes []string // IDs of the nodes that did not report their clients

	// Fingerprint identifies these holders for [Client.ForceUnlockIf].
	Fingerprint string
}

// Inspect is [Client.Info] with details for operators. It asks every node, and takes about a second
// if one does not respond.
func (c *Client) Inspect(ctx context.Context, name string) (LockDetails, error) {
	answer, err := c.query(ctx, "LOCK.INSPECT", name)
	if err != nil {
		return LockDetails{}, refusal(name, err)
	}
	f := wire.FieldsOf(answer)
	details := LockDetails{
		LockInfo: lockInfoOf(answer, f.Number("now_ms")), Origins: map[string]Origin{},
		Type: f.Text("type"), Value: f.Text("value"), Origin: originIn(answer),
		MembersAll: f.Count("members_total"), MissingNodes: f.Texts("missing_nodes"),
		Fingerprint: f.Text("fingerprint"), OtherNames: f.Texts("other_names"),
		OtherNamesAll: f.Count("other_names_total"),
	}
	if f.Number("since_ms") != 0 {
		details.Held = max(f.Since("since_ms", f.Number("now_ms")), time.Millisecond)
	}
	for _, field := range []string{"holders", "waiters"} {
		for _, row := range f.List(field) {
			if origin := originIn(row); origin != (Origin{}) {
				details.Origins[wire.FieldsOf(row).Text("waiter")] = origin
			}
		}
	}
	for _, row := range f.List("members") {
		m := wire.FieldsOf(row)
		details.Members = append(details.Members,
			KeyMember{Member: m.Text("member"), Value: m.Text("value"), Origin: originIn(row)})
	}
	return details, nil
}

func originIn(row wire.Value) Origin {
	value, _ := row.Lookup("origin")
	f := wire.FieldsOf(value)
	return Origin{
		Name: f.Text("name"), Library: f.Text("library"), User: f.Text("user"),
		Address: f.Text("address"), NodeID: f.Text("node_id"), Renewed: f.Flag("renewed"),
	}
}
