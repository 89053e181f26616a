package resp

// refusedRows are commands that clients and people know and that a lock service must not, or does not, carry out. They answer a sentence instead of
// "unknown command", so that whoever sends them learns what to do. Every other command is unknown, in Redis' words.
func refusedRows() []*row {
	sentences := []struct{ name, sentence string }{
		{"copy", "COPY is refused: it would bring an old fencing token onto a name; SET the new name"},
		{"move", "MOVE is refused: it would bring an old fencing token onto a name; SET the name in the other database"},
		{"restore", "RESTORE is refused: it would bring an old fencing token onto a name; SET the name"},
		{"swapdb", "SWAPDB is refused: it would give every lock of two databases to other holders"},
	}
	rows := flushRows()
	for _, each := range sentences {
		rows = append(rows, &row{name: each.name, arity: -1, hidden: true, group: "refused", summary: each.sentence,
			handle: func(c *connection, _ [][]byte) { c.reply(errorf("%s", each.sentence)) }})
	}
	return rows
}
