package command

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/internal/versions"
)

// Watch is a name and the revision it had when it was watched.
type Watch struct {
	Name     Name   `inspect:"name"`
	Revision uint64 `inspect:"revision"`
}

// Transaction runs ops atomically (MULTI/EXEC). It returns an array of their replies, or NilArray
// if a watched name has changed.
type Transaction struct {
	Watches []Watch `inspect:"watches"`
	// Must not contain a Transaction, or a housekeeping, session or lock op.
	Ops []Op `inspect:"commands"`
}

// Kind implements Op.
func (Transaction) Kind() Kind { return KindTransaction }

// ReadOnly implements Op: a transaction changes nothing when none of its ops does.
func (o Transaction) ReadOnly() bool {
	for _, op := range o.Ops {
		if !op.ReadOnly() {
			return false
		}
	}
	return true
}

func (o *Transaction) code(c *coder) {
	list(c, &o.Watches, func(c *coder, w *Watch) { c.name(&w.Name); c.Uint(&w.Revision) })
	list(c, &o.Ops, func(c *coder, op *Op) { c.nested(op) })
}

// Script atomically runs a compiled script (see fsm/script) with its keys and arguments.
type Script struct {
	Program   []byte   `inspect:"program_bytes"` // canonical encoding
	Database  uint8    `inspect:"database"`
	Keys      [][]byte `inspect:"keys"`
	Arguments [][]byte `inspect:"arguments"`
	// Writes are forbidden (EVAL_RO), or the script is known not to write.
	ReadsOnly bool `inspect:"reads_only"`
}

// Kind implements Op.
func (Script) Kind() Kind { return KindScript }

// ReadOnly implements Op.
func (o Script) ReadOnly() bool { return o.ReadsOnly }

func (o *Script) code(c *coder) {
	c.Data(&o.Program)
	c.Byte(&o.Database, MaxDatabases-1)
	list(c, &o.Keys, func(c *coder, d *[]byte) { c.Data(d) })
	list(c, &o.Arguments, func(c *coder, d *[]byte) { c.Data(d) })
	c.Bool(&o.ReadsOnly)
}

// ScriptLoad stores a script's source under its SHA1 on every node (SCRIPT LOAD) and returns the
// SHA1 in hexadecimal. The cluster keeps the MaxScripts sources that were loaded last.
type ScriptLoad struct {
	Source []byte `inspect:"source"`
}

// Kind implements Op.
func (ScriptLoad) Kind() Kind { return KindScriptLoad }

// ReadOnly implements Op.
func (ScriptLoad) ReadOnly() bool { return false }

func (o *ScriptLoad) code(c *coder) { c.Data(&o.Source) }

// ScriptCache is ScriptLoad for the first EVAL of a source. The cluster keeps MaxScripts such
// sources in addition to the loaded ones. It needs machine version 9.
type ScriptCache struct {
	Source []byte `inspect:"source"`
}

// Kind implements Op.
func (ScriptCache) Kind() Kind { return KindScriptCache }

// ReadOnly implements Op.
func (ScriptCache) ReadOnly() bool { return false }

func (o *ScriptCache) code(c *coder) { c.Data(&o.Source) }

// ScriptSource returns the source with this SHA1 (lower-case hexadecimal), or nil. A node uses it
// for an EVALSHA of a script that it has not cached.
type ScriptSource struct {
	SHA1 string `inspect:"sha1"`
}

// Kind implements Op.
func (ScriptSource) Kind() Kind { return KindScriptSource }

// ReadOnly implements Op.
func (ScriptSource) ReadOnly() bool { return true }

func (o *ScriptSource) code(c *coder) { c.Text(&o.SHA1) }

// ScriptExists returns an array with 1 or 0 for each SHA1.
type ScriptExists struct {
	SHA1s []string `inspect:"sha1s"`
}

// Kind implements Op.
func (ScriptExists) Kind() Kind { return KindScriptExists }

// ReadOnly implements Op.
func (ScriptExists) ReadOnly() bool { return true }

func (o *ScriptExists) code(c *coder) { list(c, &o.SHA1s, func(c *coder, s *string) { c.Text(s) }) }

// ScriptFlush removes all stored sources.
type ScriptFlush struct{}

// Kind implements Op.
func (ScriptFlush) Kind() Kind { return KindScriptFlush }

// ReadOnly implements Op.
func (ScriptFlush) ReadOnly() bool { return false }

func (o *ScriptFlush) code(*coder) {}

func init() {
	describe("transaction", namesOfTransaction, dependsOnParts, transactionProfile, noEvents)
	describe[Script]("script", anywhere, dependsOnParts, scriptProfile, noEvents)
	describe("script_load", nowhere, keeps, payload(func(o ScriptLoad) int { return len(o.Source) }),
		noEvents)
	introduce(versions.Isolation, "script_cache", nowhere, keeps,
		payload(func(o ScriptCache) int { return len(o.Source) }), noEvents)
	describe("script_source", nowhere, keeps, payload(func(o ScriptSource) int { return len(o.SHA1) }),
		noEvents)
	describe("script_exists", nowhere, keeps,
		payload(func(o ScriptExists) int { return textBytes(o.SHA1s) }), noEvents)
	describe[ScriptFlush]("script_flush", nowhere, keeps, point, noEvents)
}

func namesOfTransaction(transaction Transaction) nameList {
	var names []Name
	for _, watch := range transaction.Watches {
		names = append(names, watch.Name)
	}
	for _, op := range transaction.Ops {
		more, ok := NamesOf(op)
		if !ok {
			return nameList{unlisted: true}
		}
		names = append(names, more...)
	}
	return nameList{names: names}
}

// transactionProfile sums the profiles of the ops. A watched name does not count as overwritten: if
// another command in the entry writes it, the transaction is discarded.
func transactionProfile(o Transaction, p Profile) Profile {
	const watchOverheadBytes = 20
	watched := make(map[Name]bool, len(o.Watches))
	for _, watch := range o.Watches {
		watched[watch.Name] = true
		p.Bytes += watchOverheadBytes + len(watch.Name.Key)
	}
	unwatched := func(name Name) bool { return !watched[name] }
	for _, op := range o.Ops {
		inner := ProfileOf(op)
		p.Bytes += inner.Bytes
		p.Cost += inner.Cost
		p.Writes = append(p.Writes, inner.Writes...)
		p.Overwrites = p.Overwrites || inner.Overwrites && slices.ContainsFunc(inner.Writes, unwatched)
		p.MayOverwrite = p.MayOverwrite || inner.MayOverwrite
		p.UnlistedWrites = p.UnlistedWrites || inner.UnlistedWrites
		p = p.scanIf(inner.Class == ClassScan)
	}
	p.Oversized = p.Cost > MaxNamesPerCommand && !o.ReadOnly()
	p.Reply.Size, p.Reply.HasValues = len(o.Ops), true
	return p
}

// scriptProfile trusts the script's declared keys.
func scriptProfile(o Script, p Profile) Profile {
	p.Bytes += len(o.Program) + textBytes(o.Keys) + textBytes(o.Arguments)
	p.Cost = scriptCost
	p.Oversized = len(o.Keys)+len(o.Arguments) > MaxScriptArguments
	p.Reply.Size, p.Reply.HasValues = len(o.Program), true
	if !o.ReadsOnly {
		p.Writes, p.MayOverwrite, p.UnlistedWrites = declaredNames(o), true, len(o.Keys) == 0
	}
	return p
}

// declaredNames returns the script's keys as names. They share one allocation.
func declaredNames(o Script) []Name {
	if len(o.Keys) == 0 {
		return nil
	}
	var all strings.Builder
	all.Grow(textBytes(o.Keys))
	names := make([]Name, len(o.Keys))
	for i, key := range o.Keys {
		all.Write(key)
		names[i] = Name{Database: o.Database, Key: all.String()[all.Len()-len(key):]}
	}
	return names
}
