package rest

import (
	"encoding/json"
	"testing"
)

func TestAppendTextMatchesEncodingJSON(t *testing.T) {
	texts := []string{"", "order:7", "é", "\u2028"}
	for c := range 256 {
		texts = append(texts, string([]byte{'a', byte(c), 'z'}))
	}
	for _, text := range texts {
		want, err := json.Marshal(text)
		if got := appendText(nil, text); err != nil || string(got) != string(want) {
			t.Errorf("%q is written as %s, want %s (%v)", text, got, want, err)
		}
	}
}
