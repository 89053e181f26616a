//go:build integration

package loads

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/load/standin"
	"github.com/coordd/coordd/test/load/traffic"
)

// runLoad runs a load against a faulty fake server. It doubles the duration until there are enough
// replies to include faults, because on a busy machine a short load may end before it starts.
func runLoad(t *testing.T, load func(*traffic.Run), mistake standin.Mistake) traffic.Report {
	t.Helper()
	const enough = 1000
	for duration := 100 * time.Millisecond; ; duration *= 2 {
		report := runLoadFor(t, load, mistake, duration)
		if report.Operations >= enough || duration > 10*time.Second {
			return report
		}
	}
}

func runLoadFor(
	t *testing.T, load func(*traffic.Run), mistake standin.Mistake, duration time.Duration,
) traffic.Report {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() }) // stops the fake server
	go standin.Serve(listener, mistake)
	input, orders := io.Pipe()
	t.Cleanup(func() { _ = orders.Close() })   // stops the load if it still runs
	go io.WriteString(orders, traffic.Go+"\n") //nolint:errcheck // the load then does not begin
	var output bytes.Buffer
	plan := traffic.Plan{
		Load: "test", Duration: duration,
		Nodes: []traffic.Node{{ID: "n1", Redis: listener.Addr().String()}},
	}
	if err := traffic.Serve(t.Context(), plan, load, input, &output); err != nil {
		t.Fatal(err)
	}
	var report *traffic.Report
	for lines := bufio.NewScanner(&output); lines.Scan(); {
		var message traffic.Message
		if err := json.Unmarshal(lines.Bytes(), &message); err != nil {
			t.Fatal(err)
		}
		report = message.Report
	}
	if report == nil {
		t.Fatal("there is no report")
	}
	return *report
}

// A load that cannot fail proves nothing.
func TestLoadsDetectServerFaults(t *testing.T) {
	tests := map[string]struct {
		load    func(*traffic.Run)
		mistake standin.Mistake
		wrong   string // expected in the examples; empty if no reply may be wrong
		refused bool
		missing string
	}{
		"incr":                  {load: incr},
		"incr skips":            {load: incr, mistake: standin.Skips, wrong: "INCR number"},
		"incr refuses":          {load: incr, mistake: standin.Refuses, refused: true},
		"incr closes":           {load: incr, mistake: standin.Closes, missing: "by the node"},
		"SET NX":                {load: setNX},
		"SET NX loses a value":  {load: setNX, mistake: standin.Loses, wrong: "returned OK"},
		"SET NX refuses":        {load: setNX, mistake: standin.Refuses, refused: true},
		"a read after a write":  {load: writeRead},
		"a write that was lost": {load: writeRead, mistake: standin.Loses, wrong: "GET returned"},
		"a closed connection":   {load: writeRead, mistake: standin.Closes, missing: "by the node"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report := runLoad(t, test.load, test.mistake)
			if report.Operations == 0 {
				t.Error("no replies")
			}
			examples := strings.Join(report.Examples, "\n")
			if (report.Wrong > 0) != (test.wrong != "") || !strings.Contains(examples, test.wrong) {
				t.Errorf("%d wrong replies: %s\nwant %q", report.Wrong, examples, test.wrong)
			}
			if (len(report.Refused) > 0) != test.refused {
				t.Errorf("refused: %v", report.Refused)
			}
			missing := ""
			for reason := range report.Missing[0] {
				missing += reason
			}
			if (missing != "") != (test.missing != "") || !strings.Contains(missing, test.missing) {
				t.Errorf("missing: %q, want %q", missing, test.missing)
			}
		})
	}
}

// --loads takes a comma-separated list, so names must be unique and contain no commas.
func TestNames(t *testing.T) {
	seen := map[string]bool{}
	for _, l := range All {
		good := l.Name != "" && !strings.ContainsAny(l.Name, ", ") && l.About != "" && l.Run != nil
		if !good || seen[l.Name] {
			t.Errorf("load %+q is incomplete, or its name is invalid or not unique", l.Name)
		}
		seen[l.Name] = true
	}
}
