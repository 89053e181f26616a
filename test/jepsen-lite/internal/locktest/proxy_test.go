//go:build integration

package locktest

import (
	"strings"
	"testing"
	"testing/iotest"

	"github.com/coordd/coordd/transport/resp/wire"
)

func TestForwardObservesBeforeItWritesAndChangesNothing(t *testing.T) {
	const first, rest = "+OK\r\n", "%1\r\n+a\r\n:1\r\nPING\r\n+not parsed\r\n"
	var copied strings.Builder
	var seen []string
	forward(iotest.OneByteReader(strings.NewReader(first+rest)), &copied, func(v wire.Value) {
		if len(seen) == 0 && copied.Len() >= len(first) {
			t.Error("the value was passed on before it was observed")
		}
		seen = append(seen, describeReply(v))
	})
	if copied.String() != first+rest || strings.Join(seen, " ") != "OK (map)" {
		t.Errorf("copied %q and observed %q", copied.String(), seen)
	}
}

func TestPasswordsAreNotRecorded(t *testing.T) {
	run := new(script).send("a", 1, "auth secret", "OK").send("a", 2, "HELLO 3 AUTH u secret", "OK")
	for _, c := range run.commands {
		if strings.Contains(c.text+c.key, "secret") {
			t.Errorf("recorded %+v", c)
		}
	}
}
