package sdk

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
)

const countersPool = "counters"

// testGateway sends requests through the gateway while the sample, which is a worker, replaces one
// in Go, and is replaced by another. No request may fail, be lost or be counted twice.
func (s sample) testGateway(t *testing.T) {
	t.Parallel()
	listening := func(s sample) (*instance, string) {
		address, err := freeport.Address()
		check(t, err)
		return s.start(t, nil, address), address
	}
	inGo := sample{s.deployment, t.TempDir(), []string{filepath.Join(t.TempDir(), "counter")}}
	source := filepath.Join(checkout, samples, "go/counter.go")
	run(t, ".", "go", "build", "-o", inGo.command[0], source)
	_, gateway := listening(
		sample{s.deployment, installNodeSamples(t, s.dist), []string{"node", "gateway.js"}})
	first, firstID := listening(inGo)
	s.awaitShares(t, countersPool, firstID)
	await(t, "the gateway", func() bool {
		_, err := increment(gateway, "first")
		return err == nil
	})

	const callers, keys = 4, 64
	var answered atomic.Int64
	var stops []func()
	for caller := range callers {
		stops = append(stops, repeatUntilStopped(t, 10*time.Millisecond, func(count int) {
			key := fmt.Sprintf(" %d/%d é+東%%", caller, count%keys)
			value, err := increment(gateway, key)
			if want := strconv.Itoa(count/keys + 1); err != nil || value != want {
				t.Errorf("request %s for %q gave %q and the error %v", want, key, value, err)
			}
			answered.Add(1)
		}))
	}
	settle := func(workers ...string) {
		s.awaitShares(t, countersPool, workers...)
		want := answered.Load() + callers*keys
		await(t, "further answers", func() bool { return answered.Load() >= want })
	}
	second, secondID := listening(s)
	settle(firstID, secondID)
	first.terminate(t)
	settle(secondID)
	third, thirdID := listening(inGo)
	settle(secondID, thirdID)
	second.terminate(t)
	settle(thirdID)
	for _, stop := range stops {
		stop()
	}
	third.terminate(t)
}

// increment returns the new value of a key's counter.
func increment(gateway, key string) (value string, err error) {
	response, err := (&http.Client{Timeout: time.Minute}).
		Post("http://"+gateway+"/?key="+url.QueryEscape(key), "", nil)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("the response is %s", response.Status)
	}
	return string(body), err
}
