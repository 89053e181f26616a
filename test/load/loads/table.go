package loads

import "github.com/coordd/coordd/test/load/traffic"

// Load is a named traffic pattern.
type Load struct {
	Name, About string
	// Run generates the traffic; see package traffic.
	Run func(*traffic.Run)
}

// All lists every load.
var All = append(ordinary, worst...)

var ordinary = []Load{
	// strings, counters and expiry
	{"incr", "40 connections pipeline INCR", incr},
	{"set-nx", "40 connections pipeline SET NX PX on 5,000 shared keys", setNX},
	{"write-read", "40 connections pipeline SET and GET in turn", writeRead},
	{"flow", "10 clients need the first answers of a pipeline while the rest runs", flow},
	{"expiries", "40 connections pipeline PEXPIRE, PTTL and PERSIST", expiries},
	{"expire-together", "100,000 keys expire in the same moment", expireTogether},
	{"expire-dbsize", "30 clients SET for 5 ms and ask DBSIZE, among many names", expireAndCount},
	{"mset", "50 connections MSET many keys", msetMany},
	{"keys", "10 connections pipeline KEYS over many names", keys},
	{"scan", "10 clients SCAN many names", scan},
	{"dashboards", "30 programs ask for INFO, status, sizes and lists", dashboards},
	// large values
	{"large-sets", "100 connections pipeline 100 SETs of 64 KiB each", largeSets},
	{"large-replies", "18 MiB of replies to one pipeline, and to one MGET", largeReplies},
	{"large-getex", "10 connections of one node pipeline GETEX of a 64 KiB value", largeGetEx},
	{"slow-readers", "200 clients ask for 64 KiB values and never read", slowReaders},
	// connections
	{"slow-writers", "500 clients send their commands a few bytes at a time", slowWriters},
	{"idle-crowd", "8,000 idle connections all send at once", idleConnections},
	{"connection-each", "50 clients make a connection for each command", connectionPerCommand},
	{"cut-short", "100 clients close in the middle of a command, repeatedly", truncatedCommands},
	// locks
	{"abandoned", "4,000 waiters hang up; the lock must go to a live one", abandoned},
	{"handover", "a lock goes to 4,000 waiters in turn", handover},
	{"semaphore", "300 clients wait for ten permits", semaphore},
	{"readers", "300 clients take a lock shared, and one in ten exclusively", readers},
	{"multilocks", "200 clients take three of 50 locks at once", multilocks},
	// sessions, elections and pools
	{"session-locks", "40 sessions pipeline taking and releasing 500 locks each", sessionLocks},
	{"session-end", "a session with 20,000 locks ends", sessionEnd},
	{"sessions", "50,000 sessions are opened in pipelines", openSessions},
	{"keepalives", "3,000 sessions are renewed while 30 connections pipeline SET", keepalives},
	{"elections", "300 candidates in five elections, whose leaders resign at once", elections},
	{"pools", "100 workers join and leave a pool, and 50 routers read its table", pools},
	{"pool-tables", "100 routers fetch the table of a pool of 65,536 partitions", poolTables},
	// scripts and transactions
	{"scripts", "40 connections pipeline the scripts of Redis lock clients", scripts},
	{"mutex", "200 clients race for one Redis lock, with a release script after each try", mutex},
	{"transactions", "20 connections pipeline transactions of 1,000 INCR", transactions},
	{"watch-crowd", "1,000 clients WATCH one key and race with EXEC", watchContention},
	// events, HTTP, and everything at once
	{"subscribers", "1,000 subscribers to events, half of which do not read", subscribers},
	{"http", "300 clients use the HTTP API: waiting for locks, following events", httpRequests},
	{"mixed", "60 connections pipeline every family of commands from all nodes", mixed},
}
