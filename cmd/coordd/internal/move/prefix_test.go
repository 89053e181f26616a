package move

import (
	"testing"
)

func TestPrefixOf(t *testing.T) {
	const laravel = "shop_database_shop_cache_"
	for name, want := range map[string]string{
		"lock:order:17": "lock:order:", "session:4f2a": "session:", "user:17:cart": "user:",
		"job17": "job", ":1:lock:report": ":1:lock:", ":1:page:7": ":1:page:",
		"shop:1:lock:report":                  "shop:1:lock:",
		laravel + ":lock:7":                   laravel + ":lock:",
		laravel + "framework/schedule-fa07":   laravel + "framework/schedule-",
		laravel + "laravel_unique_job:Report": laravel + "laravel_unique_job:",
		"s3-database-s3-cache-lock-7":         "s3-database-s3-cache-lock-",
	} {
		if got := PrefixOf(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
