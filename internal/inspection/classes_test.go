package inspection

import (
	"encoding/base32"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestClassOfName(t *testing.T) {
	for name, want := range map[string]string{
		"nightly": "other", ":1": "other", "\xff:1": "other", strings.Repeat("x", 129) + ":1": "other",

		"order:7:pay": "order:*",
		"order:123e4567-e89b-12d3-a456-426614174000:pay": "order:*",
		"tenant/42/orders/2026-01-31/lock":               "tenant/*/orders/*",
		"user:ann-lee@example.com:login":                 "user:*",
		"order-4711:pay":                                 "order-*",
		"{order:4711}:pay":                               "{order:*}",
		"cart:{4711}:pay":                                "cart:{*}",
		"billing:cus_NxqrFeUzNV2Hib:charge":              "billing:*",
		"blob:" + strings.Repeat("0f", 100) + ":write":   "blob:*",

		"tenant:7#once:1799175600": "#once", "nightly#once:2027-01-05T19:00:00Z": "#once",
		"a#once-more:1": "a#once-more",
	} {
		if got := string(AppendClass(nil, name)); got != want {
			t.Errorf("%q is in class %q, want %q", name, got, want)
		}
	}
	for _, class := range []string{
		"order", "eu/order", "/jobs", "a::b", "api:v2", "s3:sha256", "eu-west-1:shard-12", "{cart}",
		"sendInvoiceReminders", "NIGHTLY_EXPORT_JOB", "com.example.OrderService", "cafe:feed", "заказ1",
	} {
		if got := string(AppendClass(nil, class+":7")); got != class {
			t.Errorf("class %q became %q", class, got)
		}
	}
}

func TestRandomIDsAreFolded(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for format, encode := range map[string]func([]byte) string{
		"UUID": func(b []byte) string {
			return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
		},
		"ObjectID": func(b []byte) string { return fmt.Sprintf("%x", b[:12]) },
		"ULID":     func(b []byte) string { return "01" + base32.HexEncoding.EncodeToString(b[:15]) },
		"base 64":  base64.RawURLEncoding.EncodeToString,
	} {
		classes, id := map[string]bool{}, make([]byte, 16)
		for range 10_000 {
			_, _ = random.Read(id) // it cannot fail
			classes[string(AppendClass(nil, "order:"+encode(id)+":pay"))] = true
		}
		// A few strings of random letters look like words.
		if limit := map[string]int{"base 64": 50}[format]; len(classes) > 1+limit {
			t.Errorf("%s: %d classes", format, len(classes))
		}
	}
}
