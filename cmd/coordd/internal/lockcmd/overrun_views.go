package lockcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/transport/resp/wire"
)

func originOf(o wire.Fields) *originView {
	return viewOfOrigin(client.Origin{
		Name: o.Text("name"), Library: o.Text("library"), User: o.Text("user"),
		Address: o.Text("address"), NodeID: o.Text("node_id"),
	})
}

type overrunView struct {
	Name            string         `json:"name"`
	Database        int64          `json:"database"`
	Class           string         `json:"class"`
	Action          string         `json:"action"`
	Time            moment         `json:"time,omitempty"`
	AgoMs           int64          `json:"ago_ms"`
	LateMs          int64          `json:"late_ms"`
	Holder          recordedView   `json:"holder"`
	SuccessorsTotal int64          `json:"successors_total"`
	Successors      []recordedView `json:"successors"`
}

// recordedView is a hold that is part of an overrun.
type recordedView struct {
	Token   string      `json:"token"`
	Hold    string      `json:"hold,omitempty"`
	Session string      `json:"session,omitempty"`
	Client  string      `json:"client,omitempty"`
	Owner   string      `json:"owner,omitempty"`
	Value   string      `json:"value,omitempty"`
	TTLMs   int64       `json:"ttl_ms,omitempty"`
	Origin  *originView `json:"origin,omitempty"`
	// BeganAt is when the hold was first seen, if BeganEarlier is set.
	BeganAt      moment `json:"began_at,omitempty"`
	EndedAt      moment `json:"ended_at,omitempty"`
	BeganEarlier bool   `json:"began_earlier,omitempty"`
}

func viewsOfOverruns(reply wire.Fields) []overrunView {
	views := []overrunView{}
	for _, o := range reply.Maps("overruns") {
		view := overrunView{
			Name: o.Text("name"), Database: o.Number("database"), Class: o.Text("class"),
			Action: o.Text("action"),
			LateMs: o.Number("late_ms"), Holder: viewOfRecorded(o.Map("holder")),
			SuccessorsTotal: o.Number("successors_total"), Successors: []recordedView{},
		}
		view.Time, view.AgoMs = timeOf(reply, o, "at")
		for _, successor := range o.Maps("successors") {
			view.Successors = append(view.Successors, viewOfRecorded(successor))
		}
		views = append(views, view)
	}
	return views
}

func viewOfRecorded(hold wire.Fields) recordedView {
	return recordedView{
		Token: tokenText(uint64(hold.Number("token"))), Hold: hold.Text("waiter"),
		Session: hold.Text("session"), Client: hold.Text("client"), Value: hold.Text("value"),
		Owner: hold.Text("owner"), TTLMs: hold.Number("ttl_ms"), Origin: originOf(hold.Map("origin")),
		BeganEarlier: hold.Number("began_earlier") != 0,
		BeganAt:      moment(hold.Number("since_unix_ms")),
		EndedAt:      moment(hold.Number("ended_unix_ms")),
	}
}

// key identifies a hold of one lock.
func (h recordedView) key() [3]string { return [3]string{h.Token, h.Hold, h.Value} }

// String returns the best name of the holder, and its token.
func (h recordedView) String() string {
	origin := cmp.Or(h.Origin, &originView{})
	label := ""
	if h.Session == "" { // within a session, an owner is often a generated ID
		label = h.Owner
	}
	name := cmp.Or(h.Client, label, origin.Name, origin.Address, h.Value)
	if name == "" && h.Session != "" {
		name = "session " + h.Session
	}
	return fmt.Sprintf("%s (token %s)", table.Printable(cmp.Or(name, "an unknown client")), h.Token)
}

// successors names the holder whose lock was deleted, or else the first. It is empty for none.
func (o *overrunView) successors() string {
	if len(o.Successors) == 0 {
		return ""
	}
	named := o.Successors[0]
	if o.Action == "delete" {
		named = o.Successors[len(o.Successors)-1]
	}
	if o.SuccessorsTotal > 1 {
		return fmt.Sprintf("%s and %d more", named, o.SuccessorsTotal-1)
	}
	return named.String()
}

// sentences tells what happened, in two lines.
func (o *overrunView) sentences() string {
	did := "tried to " + table.Printable(o.Action) + " the lock"
	if o.Action == "delete" {
		did = "deleted its successor's lock"
	}
	return fmt.Sprintf("Overrun at %s: %s %s %s after the expiry.\n  Meanwhile %s held it.\n",
		o.Time, o.Holder, did, span(o.LateMs), cmp.Or(o.successors(), "no other client"))
}

func span(ms int64) string { return table.Span(time.Duration(ms) * time.Millisecond) }

// ttlCell shows no TTL as a dash.
func ttlCell(ms int64) table.Cell { return table.SpanCell(time.Duration(ms) * time.Millisecond) }

func nameText(name string, database int64) string {
	if database != 0 {
		return fmt.Sprintf("%s (database %d)", table.Printable(name), database)
	}
	return table.Printable(name)
}
