package resp

import (
	"crypto/sha1"
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestEvalDoesNotEvictLoadedScripts(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client := d.dial()
	source := func(n int) string { return fmt.Sprintf("return(%d)", n) }
	wantStored := func(n, stored int) {
		t.Helper()
		sum := sha1.Sum([]byte(source(n)))
		client.want(fmt.Sprintf("SCRIPT EXISTS %x", sum), fmt.Sprintf("[:%d]", stored))
	}
	client.do("SCRIPT LOAD " + source(0))
	client.do("EVAL " + source(1) + " 0")
	client.do("SCRIPT LOAD " + source(1))
	for n := range 3 + command.MaxScripts {
		client.do("EVAL " + source(n) + " 0")
	}
	for n, stored := range []int{1, 1, 0, 1} {
		wantStored(n, stored)
	}

	client.do("SCRIPT LOAD " + source(0)) // script 1 is now the oldest
	for n := range command.MaxScripts - 1 {
		client.do("SCRIPT LOAD " + source(-1-n))
	}
	wantStored(0, 1)
	wantStored(1, 0)

	client.want("SCRIPT FLUSH", "+OK")
	wantStored(0, 0)
	wantStored(3, 0)
}
