package serve

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestRefusedAcquiresAreCountedAtBothPorts(t *testing.T) {
	t.Parallel()
	node := serveUsers(t, "", io.Discard)
	for _, line := range []string{
		"LOCK.ACQUIRE order:1 PX 60000",
		"LOCK.ACQUIRE order:1 PX 60000",
		"LOCK.ACQUIRE order:1 PX 60000 SHARED",
		"LOCK.MACQUIRE 2 order:2 order:1 PX 60000",
		"SEMAPHORE.ACQUIRE gpu:1 1 PX 60000",
		"SEMAPHORE.ACQUIRE gpu:1 1 PX 60000",
		"SET redis:1 me NX PX 60000",
		"SET redis:1 me NX PX 60000",
		"LOCK.ACQUIRE waited:1 PX 60000",
		"LOCK.ACQUIRE waited:1 PX 60000 WAIT 20",
	} {
		node.command(t, strings.Fields(line))
	}
	for range 3 {
		_ = node.fetch(t, `POST /v1/locks/web:1/acquire {"ttl_ms":60000}`, "", "").Body.Close()
	}
	_, text := node.get(t, "/metrics", "")
	var got []string
	series := regexp.MustCompile(`coordd_lock_refusals_total\{class="(\w+)"\} (\d+)`)
	for _, match := range series.FindAllStringSubmatch(text, -1) {
		got = append(got, match[1]+"="+match[2])
	}
	want := []string{"gpu=1", "order=3", "other=0", "redis=1", "waited=0", "web=2"}
	if !slices.Equal(got, want) {
		t.Errorf("the refusals are %v, want %v", got, want)
	}
}
