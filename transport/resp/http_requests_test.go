package resp

import (
	"log/slog"
	"testing"
)

func TestBodyOfHTTPRequestIsNotRun(t *testing.T) {
	t.Parallel()
	var log logBuffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	d := openDoor(t, func(config *setup) { config.Logger = logger })
	holder := d.dial()
	holder.want("SET job me", "+OK")
	const rest = "Content-Length: 9\r\n\r\nDEL job\r\n"

	post := d.dial()
	post.send("POST / HTTP/1.1\r\n" + rest)
	post.wantClosed()

	put := d.dial()
	put.send("PUT / HTTP/1.1\r\nhost: localhost\r\n" + rest)
	if show(put.next())[0] != '-' {
		t.Error("PUT is not refused as an unknown command")
	}
	put.wantClosed()

	holder.want("GET job", `"me"`)
	if lines := log.linesWith("an HTTP request"); len(lines) != 1 {
		t.Errorf("got the log lines %q, want one", lines)
	}
}
