package resp

import (
	"fmt"
	"testing"
)

func TestBriefLockInfoListsOneHolder(t *testing.T) {
	t.Parallel()
	client := openDoor(t, nil).dial()
	client.do("HELLO 3")
	client.wantPrefix("LOCK.INFO job SHORT", "-ERR ")
	if state := textField(t, client.do("LOCK.INFO job BRIEF"), "state"); state != "free" {
		t.Errorf("an unused lock is %s", state)
	}
	session := sessionOption(t, client)
	for i, option := range []string{"SHARED", "SHARED", "WAIT 9000 ASYNC", "WAIT 9000 ASYNC"} {
		client.do(fmt.Sprintf("LOCK.ACQUIRE job %s OWNER o%d %s", session, i, option))
	}
	want := client.do("LOCK.INFO job")
	for i := 0; i < len(want.Elements); i += 2 {
		kept, isList := map[string]int{"holders": 1, "waiters": 0}[string(want.Elements[i].Text)]
		if !isList {
			continue
		}
		list := &want.Elements[i+1]
		if len(list.Elements) != 2 {
			t.Fatalf("want two holders and two waiters: %s", show(want))
		}
		list.Elements = list.Elements[:kept]
	}
	if got := client.do("LOCK.INFO job brief"); show(got) != show(want) {
		t.Errorf("got %s, want %s", show(got), show(want))
	}
}
