//go:build darwin || freebsd

package pause

// unreadRequest is FIONREAD, the ioctl that counts the unread bytes of a socket.
const unreadRequest = 0x4004667f
