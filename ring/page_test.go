package ring_test

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/ring"
)

// The authors of clients test their hash with these rows.
func TestPublishedVectorsAreRight(t *testing.T) {
	page, err := os.ReadFile("../docs/protocol/pools.md")
	if err != nil {
		t.Fatal(err)
	}
	row := regexp.MustCompile("(?m)^\\| (?:`(.*)`|Empty) \\| `([0-9a-f]{16})` \\| (\\d+) \\|$")
	vectors := row.FindAllStringSubmatch(string(page), -1)
	if len(vectors) < 4 {
		t.Fatalf("the page has %d vectors, want at least 4", len(vectors))
	}
	for _, vector := range vectors {
		key := vector[1]
		hash, partition := fmt.Sprintf("%016x", xxhash.Sum64String(key)), ring.Partition(key, 1000)
		if vector[2] != hash || vector[3] != strconv.Itoa(partition) {
			t.Errorf("the page has %s; want the hash %s and the partition %d", vector[0], hash, partition)
		}
	}
}
