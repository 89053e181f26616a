package replyformat

import (
	"bytes"
	"encoding/json/jsontext"

	"github.com/coordd/coordd/transport/resp/wire"
)

// JSON writes a value as one line of JSON. An error becomes {"error": "…"}, nil becomes null, and bytes that are not UTF-8 become the
// replacement character, since JSON has no other bytes. The members of an object keep the order of the reply.
func JSON(value wire.Value) []byte {
	var out bytes.Buffer
	// With these options, no token that writeJSON writes can be refused.
	writeJSON(jsontext.NewEncoder(&out, jsontext.AllowInvalidUTF8(true),
		jsontext.AllowDuplicateNames(true), jsontext.EscapeForJS(true)), value)
	return out.Bytes()
}

func writeJSON(out *jsontext.Encoder, value wire.Value) {
	write := func(tokens ...jsontext.Token) {
		for _, token := range tokens {
			_ = out.WriteToken(token)
		}
	}
	text := jsontext.String(string(value.Text))
	switch value.Type {
	case wire.Nil:
		write(jsontext.Null)
	case wire.Error:
		write(jsontext.BeginObject, jsontext.String("error"), text, jsontext.EndObject)
	case wire.Integer:
		write(jsontext.Int(value.Integer))
	case wire.Boolean:
		write(jsontext.Bool(value.Integer != 0))
	case wire.Double:
		writeNumber(out, number(value.Double))
	case wire.BigNumber:
		writeNumber(out, string(value.Text))
	case wire.Array, wire.Set, wire.Push:
		write(jsontext.BeginArray)
		for _, element := range value.Elements {
			writeJSON(out, element)
		}
		write(jsontext.EndArray)
	case wire.Map:
		write(jsontext.BeginObject)
		for i := 0; i+1 < len(value.Elements); i += 2 {
			write(jsontext.String(string(keyText(value.Elements[i]))))
			writeJSON(out, value.Elements[i+1])
		}
		write(jsontext.EndObject)
	default:
		write(text)
	}
}

// writeNumber writes a string for a number that JSON lacks, such as inf or one with leading zeros.
func writeNumber(out *jsontext.Encoder, text string) {
	if out.WriteValue(jsontext.Value(text)) != nil {
		_ = out.WriteToken(jsontext.String(text))
	}
}

// keyText is a map's key as text, since JSON knows no other keys.
func keyText(key wire.Value) []byte {
	return bytes.TrimSuffix(Raw(key), []byte{'\n'})
}
