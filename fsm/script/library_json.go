package script

import (
	"math"
	"strconv"
	"strings"
)

// maxJSONDepth is the nesting limit for encoding and decoding, as in Redis.
const maxJSONDepth = 1000

func jsonEncode(r *runner, line uint32, arguments []value) []value {
	if len(arguments) != 1 {
		r.badArgument(line, "encode", 0, "expected 1 argument")
	}
	w := jsonWriter{runner: r, line: line}
	w.value(arguments[0], 0)
	return r.one(stringOf(w.text.String()))
}

// jsonWriter writes one value.
type jsonWriter struct {
	*runner
	line uint32
	text strings.Builder
}

func (w *jsonWriter) write(text string) {
	w.take(len(text))
	w.step(len(text) / 64)
	w.text.WriteString(text)
}

func (w *jsonWriter) fail(v value, why string) {
	w.raise(w.line, "Cannot serialise "+v.kind.String()+": "+why)
}

func (w *jsonWriter) value(v value, depth int) {
	w.step(1)
	switch v.kind {
	case kindNil, kindNull:
		w.write("null")
	case kindBoolean:
		w.write(strconv.FormatBool(v.number != 0))
	case kindNumber:
		w.number(v)
	case kindString:
		w.string(v.text)
	case kindTable:
		w.table(v, depth+1)
	default:
		w.fail(v, "type not supported")
	}
}

func (w *jsonWriter) number(v value) {
	if math.IsInf(v.number, 0) || math.IsNaN(v.number) {
		w.fail(v, "must not be NaN or Inf")
	}
	w.weigh(stepsPerConversion)
	w.write(formatNumber(v.number, 14))
}

func (w *jsonWriter) string(text string) {
	w.take(len(text) + 2)
	w.step(len(text) / 64)
	w.weigh(len(text) / 2)
	w.text.WriteByte('"')
	for i := 0; i < len(text); i++ {
		if escaped := jsonEscape(text[i]); escaped != "" {
			w.write(escaped)
		} else {
			w.text.WriteByte(text[i])
		}
	}
	w.text.WriteByte('"')
}

// jsonEscape returns the escape sequence for a byte, or "" if it needs none.
func jsonEscape(c byte) string {
	const hex = "0123456789abcdef"
	if i := strings.IndexByte("\"\\/\b\f\n\r\t", c); i >= 0 {
		return `\` + `"\/bfnrt`[i:i+1]
	}
	if c < ' ' || c == 0x7f {
		return `\u00` + hex[c>>4:c>>4+1] + hex[c&15:c&15+1]
	}
	return ""
}

func (w *jsonWriter) table(v value, depth int) {
	if depth > maxJSONDepth {
		w.raise(w.line, "Cannot serialise, excessive nesting ("+strconv.Itoa(depth)+")")
	}
	entries := w.entries(v.table)
	if length, items := listLength(entries); length > 0 {
		if length > 2*items && length > 10 {
			w.fail(v, "excessively sparse array")
		}
		w.write("[")
		for i := range length {
			if i > 0 {
				w.write(",")
			}
			w.value(v.table.get(numberOf(float64(i+1))), depth)
		}
		w.write("]")
		return
	}
	w.write("{")
	for i, entry := range entries {
		if i > 0 {
			w.write(",")
		}
		switch entry.key.kind {
		case kindNumber:
			w.write(`"`)
			w.number(entry.key)
			w.write(`"`)
		case kindString:
			w.string(entry.key.text)
		default:
			w.fail(entry.key, "table key must be a number or string")
		}
		w.write(":")
		w.value(entry.value, depth)
	}
	w.write("}")
}

// entries returns the entries of a table and charges the steps and memory for listing them.
func (r *runner) entries(t *table) []field {
	count := len(t.list) + len(t.fields)
	r.step(count)
	r.take(entryBytes * count)
	return t.pairs()
}

// listLength returns the largest key and the number of keys if all keys are positive integers.
// Otherwise length is -1.
func listLength(entries []field) (length, items int) {
	for _, entry := range entries {
		key := entry.key.number
		if entry.key.kind != kindNumber || key < 1 || key != math.Floor(key) {
			return -1, 0
		}
		length = max(length, int(min(key, math.MaxInt32)))
	}
	return length, len(entries)
}
