package embedded

import (
	"log/slog"
	"testing"

	"github.com/coordd/coordd/internal/resources"
)

func TestMaxStateMemoryFlag(t *testing.T) {
	for text, want := range map[string]int64{
		"off": 0, "1048576": 1 << 20, "512MiB": 512 << 20, "4GiB": 4 << 30,
		"auto": resources.Available().StateLimit(0.25),
	} {
		p := plan{config: &Config{Logger: slog.New(slog.DiscardHandler), ResourceShare: 0.25}}
		err := (*memoryLimit)(&p.config.MaxStateMemory).Set(text)
		p.limitResources()
		if err != nil || p.node.MaxStateMemory != want {
			t.Errorf("%s gives %d, %v; want %d", text, p.node.MaxStateMemory, err, want)
		}
	}
	for _, text := range []string{"", "0", "512", "-1GiB", "1.5GiB", "2GB", "9999999999TiB"} {
		if new(memoryLimit).Set(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestAllowedHostsMustBeHostNames(t *testing.T) {
	for _, text := range []string{"http://console.test", "*.test", "*:7480", ":7480"} {
		if checkAllowedHost(text) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
