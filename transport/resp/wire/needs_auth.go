package wire

// NeedsAuth reports whether a reply to HELLO says that the connection still has to authenticate.
// coordd accepts HELLO without a password for the sake of Sentinel clients.
func NeedsAuth(hello Value) bool {
	auth, _ := hello.Lookup("auth")
	return string(auth.Text) == "required"
}
