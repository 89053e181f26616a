package wire

// NeedsTLS is the error that a TLS port sends to a plaintext client.
const NeedsTLS = "ERR this port speaks TLS and the client does not: connect with TLS " +
	"(coordd: --tls or --tls-ca FILE)"
