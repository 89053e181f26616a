package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Publish sends a message to the subscribers of a channel on all nodes when the entry is applied
// (PUBLISH, SPUBLISH). It returns 0, because the machine does not know the subscribers.
type Publish struct {
	Channel string `inspect:"channel"`
	Message []byte `inspect:"message"`
	Shard   bool   `inspect:"shard"` // a shard channel (SSUBSCRIBE)
}

// Kind implements Op.
func (Publish) Kind() Kind { return KindPublish }

// ReadOnly implements Op.
func (Publish) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o Publish) Bytes() int { return len(o.Channel) + len(o.Message) }

func (o Publish) elements() ([][]byte, int64) { return [][]byte{o.Message}, 0 }

func (o *Publish) code(c *coder) { c.Text(&o.Channel); c.Data(&o.Message); c.Bool(&o.Shard) }

func init() {
	introduce[Publish](versions.Collections, "publish", nowhere, keeps, point, noEvents)
}
