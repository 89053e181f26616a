package command

import (
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// KindChangeUsers is the kind of ChangeUsers.
const KindChangeUsers Kind = 360

// Limits of the users in the state.
const (
	MaxUsers     = 10_000   // including deleted ones that are still recorded
	MaxUserBytes = 64 << 10 // of one user, by User.Bytes
)

// User is a user that the log defines for all nodes. It replaces a user of the same name in a
// node's own configuration. The machine stores it; the nodes' listeners enforce it.
type User struct {
	Name string `inspect:"user"`
	// Deleted records that the user does not exist, although a node may still configure it. The other
	// fields then have no meaning.
	Deleted  bool `inspect:"deleted"`
	Disabled bool `inspect:"disabled"`
	Operator bool `inspect:"operator"`
	Reader   bool `inspect:"reader"`
	// Hashes are the SHA-256 hashes of the valid passwords, and Withdrawn those of the passwords that
	// were removed last, so that a removal can be repeated.
	Hashes    [][32]byte `inspect:"-"`
	Withdrawn [][32]byte `inspect:"-"`
	// Names and Channels are the glob patterns of what the user may access. An empty list allows
	// nothing. Unless OwnChannels is set, Names also applies to channels.
	Names       []string `inspect:"names"`
	Channels    []string `inspect:"channels"`
	OwnChannels bool     `inspect:"own_channels"`
	// Commands are ACL rules such as +@all and -del, in order.
	Commands []string `inspect:"commands"`

	// The quotas; 0 means no limit. MaxRequests is per second.
	MaxConnections uint32 `inspect:"max_connections"`
	MaxSessions    uint32 `inspect:"max_sessions"`
	MaxLocks       uint32 `inspect:"max_locks"`
	MaxWaiters     uint32 `inspect:"max_waiters"`
	MaxRequests    uint32 `inspect:"max_requests"`
}

// Code writes or reads the user, in the log and in snapshots.
func (u *User) Code(c *canonical.Coder) {
	c.Text(&u.Name)
	for _, flag := range [...]*bool{&u.Deleted, &u.Disabled, &u.Operator, &u.Reader, &u.OwnChannels} {
		c.Bool(flag)
	}
	for _, hashes := range [...]*[][32]byte{&u.Hashes, &u.Withdrawn} {
		canonical.List(c, hashes, (*canonical.Coder).Hash)
	}
	for _, texts := range [...]*[]string{&u.Names, &u.Channels, &u.Commands} {
		canonical.List(c, texts, (*canonical.Coder).Text)
	}
	for _, quota := range [...]*uint32{
		&u.MaxConnections, &u.MaxSessions, &u.MaxLocks, &u.MaxWaiters, &u.MaxRequests,
	} {
		c.Uint32(quota)
	}
}

// Bytes bounds the size of the user's encoding.
func (u *User) Bytes() int {
	const fixedBytes = 64
	return fixedBytes + len(u.Name) + 32*(len(u.Hashes)+len(u.Withdrawn)) +
		bytesOfTexts(u.Names, u.Channels, u.Commands)
}

// ChangeUsers stores and removes users in one step, provided that the users still have the given
// revision. The reply is the new revision, or 0 if they had another one and nothing was changed.
// It needs machine version 8.
type ChangeUsers struct {
	Revision uint64   `inspect:"revision"`
	Put      []User   `inspect:"put"`
	Remove   []string `inspect:"remove"`
}

// Kind implements Op.
func (ChangeUsers) Kind() Kind { return KindChangeUsers }

// ReadOnly implements Op.
func (ChangeUsers) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o ChangeUsers) Bytes() int {
	size := bytesOfTexts(o.Remove)
	for i := range o.Put {
		size += o.Put[i].Bytes()
	}
	return size
}

func (o *ChangeUsers) code(c *coder) {
	c.Uint(&o.Revision)
	list(c, &o.Put, func(c *coder, user *User) { user.Code(&c.Coder) })
	list(c, &o.Remove, (*coder).Text)
}

func init() {
	introduce[ChangeUsers](versions.Capacity, "change_users", nowhere, keeps, point, noEvents)
}
