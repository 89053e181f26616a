package sdk

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/freeport"
)

// counterWithExport adds a route to the FastAPI sample that has nothing to do with its pool.
const counterWithExport = `import counter

@counter.app.get("/export")
async def export():
    print("exporting", flush=True)
    async with counter.locker.lock("counters:export", wait=600):
        pass

counter.main()`

// testUvicornShutdown takes the command of Python. The worker must leave its pool without waiting
// for a slow request, and that request must still get its lock.
func (s sample) testUvicornShutdown(t *testing.T) {
	t.Cleanup(func() { s.deletePool(t, countersPool) })
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		address, err := freeport.Address()
		check(t, err)
		worker := s.start(t, nil, "-c", counterWithExport, address)
		s.awaitShares(t, countersPool, address)
		rival, err := s.operator.OpenSession(t.Context(), client.SessionOptions{})
		check(t, err)
		_, err = rival.Lock(t.Context(), "counters:export")
		check(t, err)
		exported := make(chan error, 1)
		go func() {
			response, err := (&http.Client{Timeout: sampleTimeout}).Get("http://" + address + "/export")
			if err == nil {
				response.Body.Close()
				if response.StatusCode != http.StatusOK {
					err = fmt.Errorf("after %v, the slow request gave %s", signal, response.Status)
				}
			}
			exported <- err
		}()
		worker.awaitOutput(t, "exporting")

		check(t, syscall.Kill(worker.PID(), signal))
		worker.awaitOutput(t, "Waiting for connections to close")
		info, err := s.operator.Pool(countersPool).Info(t.Context())
		check(t, err)
		if len(info.Workers) != 0 {
			t.Errorf("after %v, the port closed before the worker left: %+v", signal, info.Workers)
		}
		check(t, rival.Close(t.Context()))
		check(t, <-exported)
		worker.expectExit(t, true, "has left")
	}
}
