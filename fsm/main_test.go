package fsm

import (
	"os"
	"runtime"
	"testing"
)

// A node collects garbage when its heap has grown by 64 MiB. Without this allocation, which is
// never touched, the tests would collect every 4 MiB and spend a quarter of their time on it.
func TestMain(m *testing.M) {
	ballast := make([]byte, 64<<20)
	code := m.Run()
	runtime.KeepAlive(ballast)
	os.Exit(code)
}
