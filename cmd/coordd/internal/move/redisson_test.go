package move

import "testing"

// These are the names that the scripts of Redisson 4.9.0 get for the fair lock "orders:7".
func TestRedissonPrefixesCoverAFairLock(t *testing.T) {
	record := Record{Prefixes: Minimal(RedissonPrefixes("orders:"))}
	for _, name := range []string{
		"redisson_lock__channel:{orders:7}", "redisson_lock_alive:{orders:7}",
		"redisson_lock_queue:{orders:7}", "redisson_lock_timeout:{orders:7}",
		"redisson_unlock_latch:{orders:7}",
	} {
		if !record.Covers(name) {
			t.Errorf("%s would stay in Redis", name)
		}
		if lock, derived := RedissonName(name); !derived || PrefixOf(lock) != "orders:" {
			t.Errorf("%s: got the lock %q, derived: %t", name, lock, derived)
		}
	}
}
