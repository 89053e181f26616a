package main

import (
	"strings"
	"testing"
)

func TestPasswordInURLIsNotPrinted(t *testing.T) {
	t.Parallel()
	for _, url := range []string{
		"redis://s3cr3t@127.0.0.1:1", "redis://app:s3cr3t@127.0.0.1:1", "s3cr3t@127.0.0.1:1",
		"redis://a,s3cr3t@127.0.0.1:1",
	} {
		lines := []string{"locks --endpoints ", "status --endpoints ", "members --endpoints "}
		if strings.Contains(url, "://") { // as an argument, by mistake
			lines = append(lines, "", "status ", "members ", "sessions ")
		}
		for _, line := range lines {
			var out strings.Builder
			code := run(t.Context(), strings.Fields(line+url), strings.NewReader(""), &out, &out,
				func(name string) string {
					return map[string]string{"COORDD_ENDPOINTS": "127.0.0.1:1"}[name]
				})
			if code == 0 || strings.Contains(out.String(), "s3cr3t") {
				t.Errorf("coordd %s%s: exit code %d: %s", line, url, code, out.String())
			}
		}
	}
}
