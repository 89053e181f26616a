package resp

import "bytes"

// redacted stands where a secret was, in Redis' own word.
var redacted = []byte("(redacted)")

// withoutSecrets is a request as others may see it: without the passwords of users and the secrets
// of sessions.
func (r *row) withoutSecrets(argv [][]byte) [][]byte {
	hides := func(int) bool { return false }
	switch {
	case r.name == "auth":
		hides = func(i int) bool { return i > 0 }
	case r.name == "setuser":
		hides = func(i int) bool { return i > 2 && mayBeSecret(argv[i]) }
	case r.name == "hello":
		hides = func(i int) bool { return i > 1 && (is(argv[i-1], "auth") || is(argv[i-2], "auth")) }
	case r.name == "session.renew" || r.name == "session.close":
		hides = func(i int) bool { return i == 2 }
	case bytes.IndexByte([]byte(r.name), '.') > 0: // SESSION id secret, and TAKEOVER id secret
		hides = func(i int) bool {
			return i > 2 && (is(argv[i-2], "session") || is(argv[i-2], "takeover"))
		}
	}
	var shown [][]byte
	for i := range argv {
		if !hides(i) {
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
