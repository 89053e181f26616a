package rest

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// appendObject writes a native map as a JSON object, its fields in the order in which they came.
func appendObject(to []byte, value command.Reply, s *shape) []byte {
	to = append(to, '{')
	for i := 0; i+1 < len(value.Elements); i += 2 {
		if i > 0 {
			to = append(to, ',')
		}
		name := string(value.Elements[i].Text)
		to = append(appendText(to, name), ':')
		to = appendProperty(to, value.Elements[i+1], s.find(name))
	}
	return append(to, '}')
}

// appendProperty writes a value as its property says; p is nil for one that no shape knows, which is told by its type.
func appendProperty(to []byte, value command.Reply, p *property) []byte {
	if p == nil {
		return appendPlain(to, value, nil)
	}
	switch p.is {
	case aToken:
		return append(strconv.AppendInt(append(to, '"'), numberOf(value), 10), '"')
	case aFlag:
		return strconv.AppendBool(to, numberOf(value) != 0)
	case aCursor:
		return appendText(to, base64.RawURLEncoding.EncodeToString(value.Text))
	case aWord:
		if n := numberOf(value); n >= 0 && n < int64(len(p.words)) {
			return appendText(to, p.words[n])
		}
	case rowsOrNull:
		if !value.IsNil() {
			return appendRows(to, value.Elements, p.of)
		}
	case objects, anObject:
		return appendPlain(to, value, p.of)
	}
	return appendPlain(to, value, nil)
}

// numberOf reads a number, also one that is told as text.
func numberOf(value command.Reply) int64 {
	if value.Type == command.ReplyInteger {
		return value.Integer
	}
	n, err := strconv.ParseInt(string(value.Text), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// appendRows writes a flat array as objects: the values of a row are those of the shape's properties, in their order.
func appendRows(to []byte, values []command.Reply, s *shape) []byte {
	to = append(to, '[')
	for width := len(s.properties); len(values) >= width; values = values[width:] {
		if to[len(to)-1] != '[' {
			to = append(to, ',')
		}
		row := command.Reply{Type: command.ReplyMap}
		for i, p := range s.properties {
			row.Elements = append(row.Elements, textReply(p.name), values[i])
		}
		to = appendObject(to, row, s)
	}
	return append(to, ']')
}

// appendPlain writes a value by its type; s is the shape of the objects in it.
func appendPlain(to []byte, value command.Reply, s *shape) []byte {
	switch value.Type {
	case command.ReplyInteger:
		return strconv.AppendInt(to, value.Integer, 10)
	case command.ReplyMap:
		return appendObject(to, value, s)
	case command.ReplyArray:
		to = append(to, '[')
		for i, element := range value.Elements {
			if i > 0 {
				to = append(to, ',')
			}
			to = appendPlain(to, element, s)
		}
		return append(to, ']')
	case command.ReplyNil, command.ReplyNilArray:
		return append(to, "null"...)
	}
	return appendText(to, string(value.Text))
}

// appendText writes a JSON string. Bytes that are not UTF-8 become U+FFFD, since JSON cannot hold them.
func appendText(to []byte, s string) []byte {
	if needsNoEscape(s) {
		return append(append(append(to, '"'), s...), '"')
	}
	quoted, err := json.Marshal(strings.Clone(s)) // or every caller's text would go to the heap
	if err != nil {                               // strings never fail
		return append(to, `""`...)
	}
	return append(to, quoted...)
}

// needsNoEscape reports whether package json would write a text as it is. Nearly all are such.
func needsNoEscape(s string) bool {
	for i := range len(s) {
		switch c := s[i]; {
		case c < ' ', c > '~', c == '"', c == '\\', c == '<', c == '>', c == '&':
			return false
		}
	}
	return true
}
