package embedded

import (
	"flag"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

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

// A further name would make a program panic that has a flag of that name itself.
func TestAddFlagsDeclaresAFixedList(t *testing.T) {
	want := strings.Fields(`
		advertise-gossip-addr advertise-http-addr advertise-peer-addr advertise-redis-addr
		allow-flush auto-replace bootstrap-expect cluster-name data-dir election-timeout
		finalize-after gossip-addr gossip-key http-addr http-allowed-hosts insecure join
		log-store machine-version max-state-bytes max-state-memory node-id
		operator peer-addr peer-tls-ca peer-tls-cert peer-tls-key redis-addr redis-replica-role
		redlock-endpoints same-owner sentinel-auth shutdown-delay snapshot-entries tls-cert
		tls-client-ca tls-key token-floor tokens-from-clock trailing-entries user users-file
		zone`)
	var set flag.FlagSet
	var got []string
	new(Config).AddFlags(&set)
	set.VisitAll(func(f *flag.Flag) { got = append(got, f.Name) })
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAddVotersFlags(t *testing.T) {
	var set flag.FlagSet
	var config Config
	config.AddFlags(&set)
	config.AddVotersFlags(&set)
	set.String("redis-version", "", "the program's own flag") // panics if the name is taken
	err := set.Parse([]string{"--voters=5", "--handover-timeout=1m"})
	if err != nil || config.Voters != 5 || config.HandoverTimeout != time.Minute {
		t.Errorf("got %d voters, %v and the error %v", config.Voters, config.HandoverTimeout, err)
	}
}
