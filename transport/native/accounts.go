package native

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// User configures a client identity.
type User struct {
	Name      string
	Passwords []string // any one is accepted
	Operator  bool     // may change the cluster and end the holds of others
	Reader    bool     // may only read
	// Hashes are the SHA-256 hashes of additional passwords.
	Hashes [][sha256.Size]byte
	Rights
	// Quota needs a node that is a [transport.Changer], except for connections and requests.
	Quota Quota
	// Disabled keeps the user from authenticating.
	Disabled bool
	// Deleted means that the user has no account. It keeps authentication on even as the only user.
	Deleted bool
}

// Account is a user as the service holds it. It keeps only the hashes of passwords.
type Account struct {
	Name     string
	Operator bool
	Reader   bool

	disabled bool
	rights   Rights
	hashes   [][sha256.Size]byte
	usage    *usage // nil for the anonymous account

	// valid ends when the user is removed or its rights change. Accounts that SetUsers replaces
	// without such a change share it with their successors.
	valid  context.Context
	revoke context.CancelFunc
}

// Gone reports whether SetUsers has removed the user or changed its rights.
func (a *Account) Gone() bool { return a != nil && a.valid != nil && a.valid.Err() != nil }

// Context returns a context that also ends when the account is Gone. The caller must call cancel.
func (a *Account) Context(parent context.Context) (ctx context.Context, cancel context.CancelFunc) {
	ctx, end := context.WithCancel(parent)
	if a == nil || a.valid == nil {
		return ctx, end
	}
	stop := context.AfterFunc(a.valid, end)
	return ctx, func() { stop(); end() }
}

// inherit shares the validity of the previous account, which may be nil, if their rights are equal.
func (a *Account) inherit(previous *Account) {
	if previous != nil && a.Operator == previous.Operator && a.Reader == previous.Reader &&
		a.disabled == previous.disabled && a.rights.equal(previous.rights) {
		a.valid, a.revoke = previous.valid, previous.revoke
		return
	}
	a.valid, a.revoke = context.WithCancel(context.Background())
}

// DefaultUser is the user of AUTH without a name, and of all clients when no users are configured.
const DefaultUser = "default"

// accounts are the accounts of a node. Without any, every client is the operator "default".
type accounts struct {
	byName    map[string]*Account
	anonymous *Account // for unauthenticated clients; nil if there are users
}

// newAccounts creates accounts that keep their usage from previous, which may be nil. If previous
// is outdated, an account that loses a password does not continue its predecessor.
func newAccounts(users []User, ledger *ledger, previous *accounts, outdated bool) *accounts {
	a := &accounts{byName: map[string]*Account{}}
	if previous == nil {
		previous = &accounts{}
	}
	if len(users) == 0 {
		a.anonymous = &Account{Name: DefaultUser, Operator: true, rights: Rights{}.withDefaults()}
		a.anonymous.inherit(previous.anonymous)
	}
	for _, user := range users {
		if user.Deleted {
			continue
		}
		account := &Account{
			Name: user.Name, Operator: user.Operator, Reader: user.Reader, disabled: user.Disabled,
			rights: user.withDefaults(), usage: &usage{name: user.Name, ledger: ledger},
		}
		account.hashes = append(account.hashes, user.Hashes...)
		for _, password := range user.Passwords {
			account.hashes = append(account.hashes, sha256.Sum256([]byte(password)))
		}
		before := previous.byName[user.Name]
		if before != nil {
			account.usage = before.usage
			lost := func(hash [sha256.Size]byte) bool { return !slices.Contains(account.hashes, hash) }
			if outdated && slices.ContainsFunc(before.hashes, lost) {
				before = nil
			}
		}
		account.inherit(before)
		a.byName[user.Name] = account
	}
	return a
}

// Open reports whether clients need no password.
func (s *Service) Open() bool { return s.accounts.Load().open() }

func (a *accounts) open() bool { return a.anonymous != nil }

// Anonymous returns the account of unauthenticated clients, or nil if they must authenticate.
func (s *Service) Anonymous() *Account { return s.accounts.Load().anonymous }

// Authenticate returns the account with that name and password, or nil. It takes as long for an
// unknown name as for a wrong password.
func (s *Service) Authenticate(name, password []byte) *Account {
	a := s.accounts.Load()
	if a.open() && string(name) == DefaultUser {
		return a.anonymous
	}
	given := sha256.Sum256(password)
	found := a.byName[string(name)]
	candidates := [][sha256.Size]byte{{}}
	if found != nil {
		candidates = found.hashes
	}
	matches := 0
	for _, hash := range candidates {
		matches |= subtle.ConstantTimeCompare(given[:], hash[:])
	}
	if found == nil || matches == 0 || found.disabled {
		return nil
	}
	return found
}

// Account returns the account with that name, or nil.
func (s *Service) Account(name string) *Account {
	a := s.accounts.Load()
	if a.open() && name == DefaultUser {
		return a.anonymous
	}
	return a.byName[name]
}

// Users returns the users sorted by name, without their passwords.
func (s *Service) Users() (users []User) {
	a := s.accounts.Load()
	if a.open() {
		return []User{
			{Name: a.anonymous.Name, Operator: a.anonymous.Operator, Rights: a.anonymous.rights},
		}
	}
	for _, name := range slices.Sorted(maps.Keys(a.byName)) {
		account := a.byName[name]
		users = append(users, User{
			Name: name, Operator: account.Operator, Reader: account.Reader, Rights: account.rights,
			Disabled: account.disabled,
		})
	}
	return users
}

// SetUsers replaces the users. It returns the names of those that were removed or whose rights
// changed.
func (s *Service) SetUsers(users []User) (gone map[string]bool) { return s.setUsers(users, false) }

// CorrectUsers is SetUsers for users that replace outdated ones. A user that loses a password is
// also gone, because its clients may have authenticated after the password was removed.
func (s *Service) CorrectUsers(users []User) (gone map[string]bool) {
	return s.setUsers(users, true)
}

// AwaitUsers waits until the node knows the cluster's current users. A node that has just started
// accepts users that have been removed meanwhile, so that operators can inspect it without a
// leader. It returns an error reply if the account must not use the cluster.
func (s *Service) AwaitUsers(ctx context.Context, who *Account) *command.Reply {
	if s.userKeeper == nil || s.Open() {
		return nil
	}
	if err := s.userKeeper.AwaitUsers(ctx); err != nil {
		refusal := Refusal(err)
		return &refusal
	}
	if who.Gone() {
		refusal := command.Errorf(command.CodeNoAuth, "Authentication required.")
		return &refusal
	}
	return nil
}

func (s *Service) setUsers(users []User, outdated bool) (gone map[string]bool) {
	s.setting.Lock()
	defer s.setting.Unlock()
	previous := s.accounts.Load()
	now := newAccounts(users, s.ledger, previous, outdated)
	s.setQuotas(users, now)
	s.accounts.Store(now)
	return previous.revokeChanged(now)
}

// setQuotas applies quotas, also to clients that are already connected.
func (s *Service) setQuotas(users []User, a *accounts) {
	needsLedger := false
	for _, user := range users {
		if user.Deleted {
			continue
		}
		var quota *tally
		if user.Quota != (Quota{}) {
			all := user.Quota.tally()
			quota = &all
		}
		a.byName[user.Name].usage.quota.Store(quota)
		needsLedger = needsLedger || user.Quota.Sessions+user.Quota.Locks+user.Quota.Waiters > 0
	}
	s.keepLedger(needsLedger)
}

// revokeChanged revokes the accounts that next removes or changes, and returns their names. This
// also stops a connection that has just authenticated and is not yet listed under its user.
func (a *accounts) revokeChanged(next *accounts) map[string]bool {
	gone := map[string]bool{}
	if a.open() && !next.open() {
		a.anonymous.revoke()
		gone[a.anonymous.Name] = true
	}
	for name, previous := range a.byName {
		if after := next.byName[name]; after == nil || after.valid != previous.valid {
			previous.revoke()
			gone[name] = true
		}
	}
	return gone
}
