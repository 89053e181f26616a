package resp

// refusedRows are commands that clients and people know and that a lock service must not, or does not, carry out. They answer a sentence instead of
// "unknown command", so that whoever sends them learns what to do. Every other command is unknown, in Redis' words.
func refusedRows() []*row {
	sentences := []struct{ name, sentence string }{
		{"copy", "COPY is not supported, because the copy would have an outdated fencing token; " +
			"write the new key with SET"},
		{"move", "MOVE is not supported, because the moved key would have an outdated fencing " +
			"token; write it with SET in the other database"},
		{"restore", "RESTORE is not supported, because the key would have an outdated fencing " +
			"token; write it with SET"},
		{"swapdb", "SWAPDB is not supported, because it would change the holders of all locks in " +
			"both databases"},
	}
	rows := flushRows()
	for _, each := range sentences {
		rows = append(rows, &row{name: each.name, arity: -1, hidden: true, group: "refused", summary: each.sentence,
			handle: func(c *connection, _ [][]byte) { c.reply(errorf("%s", each.sentence)) }})
	}
	return rows
}
