package wire

import "testing"

func TestSplitDetails(t *testing.T) {
	const details = `{"owner":"job \u007b\"id\":7}","cycle":[{"a":"x \u007b"},{"b":{"c":1}}]}`
	for _, message := range []string{
		"HELD", `HELD by job {"id":7}`, `HELD by job {"id":7} for 5 ms`, `HELD by a {"`,
		`HELD by a {"b":"`, `HELD by a {"owner":"b","c":`, "HELD by \xff {",
	} {
		gotMessage, gotDetails := SplitDetails([]byte(message + " " + details))
		if string(gotMessage) != message || string(gotDetails) != details {
			t.Errorf("%q was split into %q and %q", message, gotMessage, gotDetails)
		}
	}
	for _, line := range []string{
		"", "ERR a {b} c", `LOCKED by job {"id":7} (token 3)`, `HELD by {"a":1} {"name":`,
	} {
		if message, details := SplitDetails([]byte(line)); string(message) != line || details != nil {
			t.Errorf("%q was split into %q and %q", line, message, details)
		}
	}
}
