//go:build integration

package report

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// probe clicks through the page and appends what it observed.
const probe = `<pre id="seen"></pre><script>
window.onerror = what => { document.querySelector("#seen").textContent = what }
window.onload = () => {
  const mark = () => {
    const drawn = document.querySelector("#timeline .twice")
    return Math.round(Number(drawn.getAttribute("width")))
  }
  const press = what => document.querySelector("button[data-" + what + "]").click()
  const seen = {Whole: mark()}
  press("show")
  seen.Shown = mark()
  press("move=all")
  seen.Again = mark()
  seen.Labels = document.querySelector("#timeline .ticks").textContent
  const picture = document.querySelector("iframe")
  seen.Page = Math.round(scrollY)
  const error = picture.contentDocument.querySelector(".linearization-invalid.linearization-point")
  const place = error.getBoundingClientRect()
  seen.Open = place.left >= 0 && place.right <= picture.clientWidth
  seen.Scrolled = picture.contentWindow.scrollX > 0
  document.querySelector("#seen").textContent = JSON.stringify(seen)
}
</script>`

// failedRun returns the report of a 60 s run in which two clients held a lock for 20 ms near the
// end.
func failedRun(t *testing.T) Page {
	t.Helper()
	var events []history.Event
	add := func(process, op string, at, took time.Duration, token int64) {
		event := history.Event{
			At: int64(time.Second + at), Type: history.Invoke, Process: process, Workload: "lock",
			Op: op, Key: "lock/0", Holder: process, Token: token,
		}
		event.Until = event.At + int64(time.Second)
		events = append(events, event)
		event.At, event.Type = event.At+int64(took), history.OK
		events = append(events, event)
	}
	const ms = time.Millisecond
	for i := range 100 {
		at := time.Duration(i) * 500 * ms
		add("c1/lock/0", "acquire", at, ms, int64(i+1))
		add("c1/lock/0", "release", at+20*ms, ms, int64(i+1))
	}
	add("c1/lock/0", "acquire", 55_000*ms, ms, 200)
	add("c2/lock/0", "acquire", 55_010*ms, ms, 201)
	add("c1/lock/0", "release", 55_031*ms, ms, 200)
	add("c2/lock/0", "release", 60_000*ms, ms, 201)
	history.Sort(events)
	operations, err := history.Pair(events)
	if err != nil {
		t.Fatal(err)
	}
	run := &check.Run{Workloads: []string{"lock"}, Events: events, Operations: operations}
	page := Page{Verdict: "invalid", Events: events, Operations: operations}
	page.Holders = run.Holders()
	page.Results = check.JudgeBy(run, "linearizable", "exclusion-holders")
	from := int64(time.Second + 55_011*ms)
	page.Cause = &Cause{Says: "two", Key: "lock/0", From: from, Until: from + int64(20*ms)}
	return page
}

func TestBrowserZoomsAndScrollsToError(t *testing.T) {
	chromium, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("no chromium on the PATH")
	}
	folder := t.TempDir()
	path := filepath.Join(folder, "report.html")
	var text strings.Builder
	if err := failedRun(t).Write(&text); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text.String()+probe), 0o600); err != nil {
		t.Fatal(err)
	}
	arguments := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
		"--disable-background-networking", "--disable-component-update",
		"--user-data-dir=" + filepath.Join(folder, "profile"), "--dump-dom", "file://" + path,
	}
	if os.Geteuid() == 0 {
		arguments = append([]string{"--no-sandbox"}, arguments...) // required for root
	}
	document, err := exec.CommandContext(t.Context(), chromium, arguments...).Output()
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(document), `<pre id="seen">`)
	saw, _, _ := strings.Cut(rest, "</pre>")
	var seen struct {
		Whole, Shown, Again, Page int
		Labels                    string
		Open, Scrolled            bool
	}
	if err := json.Unmarshal([]byte(saw), &seen); err != nil {
		t.Fatalf("the page's script failed: %v: %q", err, saw)
	}
	if seen.Whole != leastMark || seen.Again != leastMark || seen.Shown < 100 {
		t.Errorf("the overlap is %d pixels wide, %d when shown, then %d", seen.Whole, seen.Shown,
			seen.Again)
	}
	if !strings.HasPrefix(seen.Labels, "0 s10 s20 s") {
		t.Errorf("the axis labels are %q", seen.Labels)
	}
	if !seen.Open || !seen.Scrolled {
		t.Errorf("porcupine's visualization is not scrolled to the error: %s", saw)
	}
}
