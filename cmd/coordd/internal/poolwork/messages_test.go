package poolwork

import (
	"slices"
	"strings"
	"testing"
)

func TestParseRequest(t *testing.T) {
	for line, problem := range map[string]string{
		`{"type":"ready","partition":0}`:                                  "",
		`{"type":"released","partition":1,"token":"9007199254740993"}`:    "",
		`{"type":"released","partition":1,"token":9007199254740993}`:      "",
		`{"type":"load","partition":1,"load":0.5,"comment":"is ignored"}`: "",
		`{"type":"lookup","key":""}`:                                      "",
		`{"type":"pong","read":2,"unhealthy":null}`:                       "",
		`{"type":"pong"}`:                         `"read"`,
		`listening on port 80`:                    "not a message",
		`[1]`:                                     "not a message",
		`{"type":"ready","partition":"1"}`:        "not a message",
		`{"type":"ready"}`:                        `no "partition"`,
		`{"type":"released","partition":1}`:       `"token"`,
		`{"type":"load","partition":1,"load":-1}`: `"load"`,
		`{"type":"lookup"}`:                       `no "key"`,
		`{"type":"assigned","partition":1}`:       `"type"`,
	} {
		r, err := parseRequest([]byte(line))
		if (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
			t.Errorf("%s: got %v, want %q", line, err, problem)
		}
		if err == nil && r.Type == "released" && r.token != 1<<53+1 {
			t.Errorf("%s: the token is %d", line, r.token)
		}
	}
}

func TestReadLinesSkipsOverlongLine(t *testing.T) {
	input := "a\r\n\n" + strings.Repeat("x", 3*maxLineBytes) + "\nb\nc"
	var got []string
	readLines(strings.NewReader(input), func(line []byte, err error) {
		if err != nil {
			line = []byte("error")
		}
		got = append(got, string(line))
	})
	if want := []string{"a", "error", "b", "c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
