package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Rename moves a Redis value and its deadline to another name (RENAME). The destination and its
// members get new tokens. It fails if From does not exist or if either name is held natively. With
// IfAbsent it returns 1, or 0 if To exists or is held (RENAMENX). It needs machine version 8.
type Rename struct {
	From     Name `inspect:"from"`
	To       Name `inspect:"to"`
	IfAbsent bool `inspect:"if_absent"`
}

// Kind implements Op.
func (Rename) Kind() Kind { return KindRename }

// ReadOnly implements Op.
func (Rename) ReadOnly() bool { return false }

func (o *Rename) code(c *coder) {
	c.name(&o.From)
	c.name(&o.To)
	c.Bool(&o.IfAbsent)
}

func init() {
	introduce(versions.Capacity, "rename",
		several(func(o Rename) []Name { return []Name{o.From, o.To} }), replaces, point, renameEvents)
}

func renameEvents(op Op, name Name, removed bool) string {
	if name == op.(Rename).From {
		return "grename_from"
	}
	return keyEvents("grename_to", removed)
}
