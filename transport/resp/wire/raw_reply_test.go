package wire_test

import (
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/resp/wire"
)

// ReadRaw returns exactly one value, which decodes like the original bytes.
func TestReadRawReturnsExactBytes(t *testing.T) {
	sent := []string{
		"+OK\r\n", "-ERR no\r\n", ":5\r\n", "_\r\n", "#t\r\n", ",1.5\r\n", "$-1\r\n", "$0\r\n\r\n",
		"$4\r\na\r\nb\r\n", "=7\r\ntxt:abc\r\n", "*-1\r\n", "*0\r\n",
		">2\r\n$5\r\nevent\r\n%1\r\n$1\r\na\r\n*2\r\n:1\r\n:2\r\n",
		"|1\r\n$4\r\ncode\r\n:7\r\n-BUSY wait\r\n",
		"$70000\r\n" + strings.Repeat("x", 70_000) + "\r\n",
	}
	replies := wire.NewReplies(strings.NewReader(strings.Join(sent, "")), wire.ReplyLimits{})
	for _, want := range sent {
		raw, err := replies.ReadRaw([]byte("before"))
		if err != nil || string(raw) != "before"+want {
			t.Fatalf("%.40q was read as %.40q, %v", want, raw, err)
		}
		decoded, err := wire.NewReplies(strings.NewReader(want), wire.ReplyLimits{}).Read()
		if err != nil {
			t.Fatal(err)
		}
		again, err := wire.NewReplies(strings.NewReader(string(raw[6:])), wire.ReplyLimits{}).Read()
		if err != nil || !reflect.DeepEqual(again, decoded) {
			t.Errorf("%.40q decodes to %+v, %v", want, again, err)
		}
	}
	if _, err := replies.ReadRaw(nil); !errors.Is(err, io.EOF) {
		t.Errorf("at the end: %v", err)
	}
}

func TestReadRawLimits(t *testing.T) {
	limits := wire.ReplyLimits{BulkBytes: 10, TotalBytes: 100, Elements: 4, Depth: 2}
	for _, bad := range []string{
		"$11\r\n01234567890\r\n", "*5\r\n", "%3\r\n", "*1\r\n*1\r\n*1\r\n:1\r\n",
		"*2\r\n:1\r\n", "$5\r\nab",
		"*x\r\n", "\r\n", ":1\n", "*1\r\n",
	} {
		raw, err := wire.NewReplies(strings.NewReader(bad), limits).ReadRaw(nil)
		if err == nil || errors.Is(err, io.EOF) {
			t.Errorf("%q was read as %q, %v", bad, raw, err)
		}
	}
}
