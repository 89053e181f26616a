package script

import (
	"bytes"

	"github.com/coordd/coordd/fsm/command"
)

// reply converts what a script returned, with the rules of Redis: numbers lose their fraction, false and nil are nil, true is 1, a list ends at its first
// nil, a table with the field err or ok is an error or a status.
func (r *runner) reply(v value, depth int) command.Reply {
	r.takeReply(16)
	r.weigh(stepsPerTable)
	switch v.kind {
	case kindString:
		return r.textReply(command.ReplyBulk, v.text)
	case kindNumber:
		return command.Integer(toInteger(v.number))
	case kindBoolean:
		if v.number != 0 {
			return command.Integer(1)
		}
	case kindTable:
		return r.tableReply(v.table, depth+1)
	}
	return command.Nil()
}

// replyText is a string that a script returns as a bulk string, a status or an error.
type replyText struct {
	shape command.ReplyType
	text  string
}

func (t replyText) convert() command.Reply {
	switch t.shape {
	case command.ReplyError:
		return errorReply([]byte(t.text))
	case command.ReplyStatus:
		return command.Reply{Type: command.ReplyStatus, Text: oneLine([]byte(t.text))}
	}
	return command.Bulk([]byte(t.text))
}

// textReply copies a long string only once, however often the script returns it. The memory of a
// reply is therefore proportional to the memory that the script was charged for.
func (r *runner) textReply(shape command.ReplyType, text string) command.Reply {
	const long = 256
	r.takeReply(len(text))
	key := replyText{shape, text}
	if len(text) < long {
		return key.convert()
	}
	reply, found := r.longReplies[key]
	if !found {
		if r.longReplies == nil {
			r.longReplies = make(map[replyText]command.Reply)
		}
		reply = key.convert()
		r.longReplies[key] = reply
	}
	return reply
}

func (r *runner) takeReply(count int) {
	if r.replyBytes -= count; r.replyBytes < 0 {
		r.stop("bytes of reply")
	}
	r.measure(count / copiedBytesPerUnit)
}

func (r *runner) tableReply(t *table, depth int) command.Reply {
	if depth > MaxDepth {
		return command.Errorf(command.CodeGeneric, "reached lua stack limit")
	}
	if failure := t.text("err"); failure.kind == kindString {
		return r.textReply(command.ReplyError, failure.text)
	}
	if status := t.text("ok"); status.kind == kindString {
		return r.textReply(command.ReplyStatus, status.text)
	}
	if double := t.text("double"); double.kind == kindNumber {
		return command.Bulk([]byte(formatNumber(double.number, 17)))
	}
	for _, name := range []string{"map", "set", "big_number", "verbatim_string"} {
		if t.text(name).kind != kindNil {
			return command.Errorf(command.CodeGeneric, "coordd does not support replies of type %s from scripts", name)
		}
	}
	reply := command.Array()
	for i := 1; ; i++ {
		item := t.get(numberOf(float64(i)))
		if item.kind == kindNil {
			return reply
		}
		reply.Elements = append(reply.Elements, r.reply(item, depth))
	}
}

// errorReply makes an error of a text that begins with its code.
func errorReply(text []byte) command.Reply {
	prefix, _, _ := bytes.Cut(text, []byte(" "))
	return command.Reply{Type: command.ReplyError, Code: codeOf(string(prefix)), Text: oneLine(text)}
}

// codeOf finds the code of an error again after it was text in a script. Only codes that Redis commands answer are known here: a script may write any
// word in front of its errors, and must not be able to speak for the node about leaders or unknown outcomes.
func codeOf(prefix string) command.Code {
	for _, code := range []command.Code{command.CodeLocked, command.CodeLimit} {
		if code.Prefix() == prefix {
			return code
		}
	}
	return command.CodeGeneric
}

// oneLine makes line ends into spaces, since a status or an error is one line of the protocol.
func oneLine(text []byte) []byte {
	for i, b := range text {
		if b == '\r' || b == '\n' {
			text[i] = ' '
		}
	}
	return text
}

// fromReply converts the reply of a Redis command to a value. Errors are left to the caller.
func (r *runner) fromReply(reply command.Reply) value {
	switch reply.Type {
	case command.ReplyInteger:
		return numberOf(float64(reply.Integer))
	case command.ReplyBulk, command.ReplyDouble:
		r.take(len(reply.Text))
		return stringOf(string(reply.Text))
	case command.ReplyStatus:
		return r.fieldTable("ok", reply.Text)
	case command.ReplyError:
		return r.fieldTable("err", reply.Text)
	case command.ReplyArray, command.ReplyMap, command.ReplySet, command.ReplyPairs:
		r.take(tableBytes + entryBytes*len(reply.Elements))
		r.step(len(reply.Elements) / 8)
		t := &table{list: make([]value, len(reply.Elements))}
		for i, element := range reply.Elements {
			t.list[i] = r.fromReply(element)
		}
		return tableOf(r.dense(t))
	}
	return booleanOf(false)
}

func (r *runner) fieldTable(name string, text []byte) value {
	r.take(tableBytes + entryBytes + len(text))
	r.weigh(stepsPerTable)
	t := &table{}
	t.fields = append(t.firstField[:0], field{stringOf(name), stringOf(string(text))})
	t.exact = r.limit.Whole // the layout of a single field is made when another one comes
	return tableOf(t)
}
