package inspect

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"unicode/utf8"
)

// Fields is a JSON object whose members keep their order.
type Fields []Field

// Field is one member.
type Field struct {
	Name  string
	Value any
}

// MarshalJSONTo implements json.MarshalerTo.
func (f Fields) MarshalJSONTo(out *jsontext.Encoder) error {
	if err := out.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for _, field := range f {
		if err := out.WriteToken(jsontext.String(field.Name)); err != nil {
			return err
		}
		if err := json.MarshalEncode(out, field.Value); err != nil {
			return err
		}
	}
	return out.WriteToken(jsontext.EndObject)
}

// Text is bytes as JSON can hold them: a string when they are UTF-8, an object {"base64": "…"} when they are not.
type Text []byte

// MarshalJSONTo implements json.MarshalerTo.
func (t Text) MarshalJSONTo(out *jsontext.Encoder) error {
	if utf8.Valid(t) {
		return out.WriteToken(jsontext.String(string(t)))
	}
	return Fields{{"base64", []byte(t)}}.MarshalJSONTo(out)
}

func texts[T ~string | ~[]byte](values []T) []Text {
	out := make([]Text, len(values))
	for i, value := range values {
		out[i] = Text(value)
	}
	return out
}
