package serve

import (
	"log/slog"
	"testing"
)

func TestMaxStateMemoryFlag(t *testing.T) {
	for text, want := range map[string]int64{
		"off": 0, "1048576": 1 << 20, "512MiB": 512 << 20, "4GiB": 4 << 30,
		"auto": availableMemory().StateLimit(3),
	} {
		p := plan{logger: slog.New(slog.DiscardHandler)}
		p.limitResources(text, 3)
		if err := checkMaxStateMemory(text); err != nil || p.node.MaxStateMemory != want {
			t.Errorf("%s gives %d, %v; want %d", text, p.node.MaxStateMemory, err, want)
		}
	}
	for _, text := range []string{"", "0", "512", "-1GiB", "1.5GiB", "2GB", "9999999999TiB"} {
		if checkMaxStateMemory(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
