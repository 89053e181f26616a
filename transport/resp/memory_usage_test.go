package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestMemoryUsageGrowsWithEveryType(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client := d.dial()
	const size = 1000 // of an element
	for add, rows := range map[string]int{
		"HSET k %s 1": 1, "RPUSH k %sx": 1, "SADD k %sx": 1, "ZADD k 1 %sx": 2,
	} {
		for count := 1; count <= 8; count++ {
			client.do(fmt.Sprintf(add, strings.Repeat(fmt.Sprint(count), size-1)))
			client.want("MEMORY USAGE k", fmt.Sprintf(":%d", rowBytes+count*rows*(elementBytes+size)))
		}
		client.want("DEL k", ":1")
	}
	client.want("MEMORY USAGE k", "nil")
	client.want("SET k abc", "+OK")
	client.want("MEMORY USAGE k", fmt.Sprintf(":%d", rowBytes+3))
	client.wantPrefix("MEMORY USAGE "+strings.Repeat("k", command.MaxNameBytes+1), "-LIMIT")
}
