package contract

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
)

var casesLine = regexp.MustCompile(`(\d+) generated`)

// Fuzz sends the given number of valid and of invalid requests for every operation, and returns the
// total. Every response must match the document. The error lists the findings and the requests that
// reproduce them.
func (t *Tools) Fuzz(ctx context.Context, url string, examples int, seed uint) (int, error) {
	command := exec.CommandContext(ctx, t.program("st"), "run", url+"/openapi.json",
		"--phases", "coverage,fuzzing", "--continue-on-failure",
		"--max-examples", strconv.Itoa(examples), "--seed", strconv.FormatUint(uint64(seed), 10))
	command.Dir = t.folder // contains schemathesis.toml
	report, err := command.CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("schemathesis: %w\n%s", err, bytes.TrimSpace(report))
	}
	found := casesLine.FindSubmatch(report)
	if found == nil {
		return 0, fmt.Errorf("no request count in the output of schemathesis:\n%s", report)
	}
	return strconv.Atoi(string(found[1]))
}
