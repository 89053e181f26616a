package resp

import (
	"errors"

	"github.com/coordd/coordd/transport/native"
)

// acquireOptions is how the options that every acquire takes are shown, and sessionOptions those of one that only a session can make.
const (
	acquireOptions = "<PX ms | SESSION id secret> [OWNER owner] " + furtherOptions
	sessionOptions = "SESSION id secret [OWNER owner] " + furtherOptions
	furtherOptions = "[WAIT ms [ASYNC]] [REENTRANT] [MAXHOLD ms] [DELAY ms] [ATLEAST ms] [META text] [REQUEST n [LOW m]]"
)

func lockRows() []*row {
	const flags, categories = "noscript fast", "@fast @write"
	one := func(name string, arity int, usage, summary string) *row {
		return nativeRow(row{
			name: name, arity: arity, flags: flags, categories: categories, group: "lock",
			firstKey: 1, lastKey: 1, keyStep: 1, usage: usage, summary: summary,
		})
	}
	blocks := func(name string, arity int, usage, summary string) *row {
		r := one(name, arity, usage, summary)
		r.flags, r.categories = flags+" blocking", categories+" @blocking"
		return r
	}
	several := blocks("lock.macquire", -4, "count name [name ...] "+acquireOptions,
		"Acquires several locks atomically, with one fencing token. If one of them ends, all end.")
	several.flags += " movablekeys"
	several.firstKey, several.lastKey, several.keyStep, several.keys = 0, 0, 0, countedKeys
	return []*row{
		blocks("lock.acquire", -2, "name [SHARED] "+acquireOptions,
			"Acquires a lock for a TTL or for the life of a session, and returns its fencing token. "+
				"WAIT joins the first-in, first-out queue."),
		several,
		blocks("semaphore.acquire", -3, "name limit [PERMITS n] "+acquireOptions,
			"Acquires permits of a semaphore that has limit permits in total. Tokens do not order "+
				"permits, so check them with FENCE.CHECK and their waiter ID."),
		blocks("lock.await", -3, "name waiter [TIMEOUT ms | ASYNC]",
			"Returns the result of a waiting acquire: its grant, its error, or its queue position "+
				"after TIMEOUT."),
		one("lock.renew", -3, "name hold [PX ms]", "Extends a lock that was acquired with PX."),
		one("lock.release", -3,
			"name hold [SESSION id secret [OWNER owner]] [ALL] [REQUEST n [LOW m]]",
			"Releases a lock, or decrements the count of a reentrant owner. The hold is a token or a "+
				"waiter ID. A lock of a session needs SESSION."),
		one("lock.cancel", -3, "name <waiter | OWNER owner | NUMBER n> [SESSION id secret]",
			"Cancels a waiting acquire, or releases the lock if it was already granted. Retry it until "+
				"you get a reply."),
		one("lock.meta", -4,
			"name hold text [SESSION id secret [OWNER owner]] [REQUEST n [LOW m]]",
			"Replaces the metadata of a hold."),
	}
}

// countedKeys finds the names of LOCK.MACQUIRE.
func countedKeys(argv [][]byte) ([][]byte, error) {
	names, ok := native.CountedNames(argv)
	if !ok {
		return nil, errNumberOfNames
	}
	return names, nil
}

var errNumberOfNames = errors.New("Invalid arguments specified for command")
