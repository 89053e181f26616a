package scripts

import (
	"crypto/sha1"
	"fmt"
	"testing"
)

func TestCacheEvictsLeastRecentlyUsed(t *testing.T) {
	cache := NewCache(3000)
	first := []byte("return 0")
	for i := range 50 {
		compiled, refusal, ok := cache.Compile(fmt.Appendf(nil, "return %d", i))
		if !ok {
			t.Fatalf("%s", refusal.Text)
		}
		cache.Add(compiled)
		if cache.Lookup(sha1.Sum(first)) == nil {
			t.Fatal("the most recently used script was evicted")
		}
	}
	if cache.bytes > 3000 || cache.lru.Len() != len(cache.bySHA1) || cache.lru.Len() < 2 {
		t.Errorf("the cache holds %d scripts in %d bytes", cache.lru.Len(), cache.bytes)
	}
	if cache.Lookup(sha1.Sum([]byte("return 1"))) != nil {
		t.Error("the least recently used script was not evicted")
	}
}
