package pause

import "golang.org/x/sys/unix"

// unreadRequest is the ioctl that counts the unread bytes of a socket.
const unreadRequest = unix.SIOCINQ
