package rest

import (
	"encoding/json"
	"testing"
)

// Generated clients treat an integer without a format as 32 bits, which replicated time overflows
// after 25 days.
func TestEveryIntegerHas64Bits(t *testing.T) {
	var document any
	if err := json.Unmarshal(Document(), &document); err != nil {
		t.Fatal(err)
	}
	integers := 0
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			if value["type"] == "integer" {
				integers++
				if value["format"] != "int64" {
					t.Errorf("%s has the format %v", path, value["format"])
				}
			}
			for key, child := range value {
				walk(path+"/"+key, child)
			}
		case []any:
			for _, child := range value {
				walk(path, child)
			}
		}
	}
	walk("", document)
	if integers < 50 {
		t.Errorf("only %d integers were found", integers)
	}
}
