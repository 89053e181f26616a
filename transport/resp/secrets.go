package resp

import (
	"bytes"

	"github.com/coordd/coordd/internal/access"
)

// redacted replaces a secret, as in Redis.
var redacted = []byte("(redacted)")

// withoutSecrets returns a request with passwords and session secrets redacted.
func (r *row) withoutSecrets(argv [][]byte) [][]byte {
	isSecret := func(int) bool { return false }
	switch {
	case r.name == "auth":
		isSecret = func(i int) bool { return i > 0 }
	case r.name == "setuser" || r.parent != nil && r.fullName() == "coordd.users|set":
		isSecret = func(i int) bool { return i > 2 && access.MayBeSecret(argv[i]) }
	case r.name == "hello":
		isSecret = func(i int) bool { return i > 1 && (is(argv[i-1], "auth") || is(argv[i-2], "auth")) }
	case r.name == "session.renew" || r.name == "session.close" || r.name == "session.mark":
		isSecret = func(i int) bool { return i == 2 }
	case bytes.IndexByte([]byte(r.name), '.') > 0: // SESSION id secret, and TAKEOVER id secret
		isSecret = func(i int) bool {
			return i > 2 && (is(argv[i-2], "session") || is(argv[i-2], "takeover"))
		}
	}
	var shown [][]byte
	for i := range argv {
		if !isSecret(i) {
			continue
		}
		if shown == nil {
			shown = append(shown, argv...)
		}
		shown[i] = redacted
	}
	if shown == nil {
		return argv
	}
	return shown
}
