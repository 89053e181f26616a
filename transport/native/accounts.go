package native

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"slices"
)

// User is somebody who may call.
type User struct {
	Name      string
	Passwords []string // any of them
	Operator  bool     // may change the cluster, and end what others hold
	Reader    bool     // may change nothing
	// Hashes are SHA-256 of further passwords.
	Hashes [][sha256.Size]byte
	Rights
	// Quota needs a node that is a [transport.Changer], except for connections and requests.
	Quota Quota
}

// Account is whom calls are made for; a password is kept as its hash alone.
type Account struct {
	Name     string
	Operator bool
	Reader   bool

	rights Rights
	hashes [][sha256.Size]byte
	usage  *usage // nil where there are no users

	// valid ends when the user is removed or its rights change. Accounts that SetUsers replaces
	// without such a change share it with their successors.
	valid  context.Context
	revoke context.CancelFunc
}

// Gone reports that SetUsers has taken the name or its rights away.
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

// succeed takes over the validity of the account before it, which may be nil, if their rights are
// the same.
func (a *Account) succeed(before *Account) {
	if before != nil && a.Operator == before.Operator && a.Reader == before.Reader &&
		a.rights.equal(before.rights) {
		a.valid, a.revoke = before.valid, before.revoke
		return
	}
	a.valid, a.revoke = context.WithCancel(context.Background())
}

// DefaultUser is who gives a password alone, and everybody where there are no users.
const DefaultUser = "default"

// accounts are those of a node. Without any, everybody is the operator "default".
type accounts struct {
	byName map[string]*Account
	anyone *Account // whom callers without a password act for; nil where there are users
}

// newAccounts makes accounts that take over what their users have from those before; nil for none.
func newAccounts(users []User, ledger *ledger, before *accounts) *accounts {
	a := &accounts{byName: map[string]*Account{}}
	if before == nil {
		before = &accounts{}
	}
	if len(users) == 0 {
		a.anyone = &Account{Name: DefaultUser, Operator: true, rights: Rights{}.withDefaults()}
		a.anyone.succeed(before.anyone)
	}
	for _, user := range users {
		made := &Account{
			Name: user.Name, Operator: user.Operator, Reader: user.Reader,
			rights: user.withDefaults(), usage: &usage{name: user.Name, ledger: ledger},
		}
		made.succeed(before.byName[user.Name])
		if before.byName[user.Name] != nil {
			made.usage = before.byName[user.Name].usage
		}
		made.hashes = append(made.hashes, user.Hashes...)
		for _, password := range user.Passwords {
			made.hashes = append(made.hashes, sha256.Sum256([]byte(password)))
		}
		a.byName[user.Name] = made
	}
	return a
}

// Open reports that nobody needs a password.
func (s *Service) Open() bool { return s.accounts.Load().open() }

func (a *accounts) open() bool { return len(a.byName) == 0 }

// Anonymous is whom a caller acts for that has not authenticated; nil when it has to.
func (s *Service) Anonymous() *Account { return s.accounts.Load().anyone }

// Authenticate finds the account of that name and password, or gives nil. It takes as long for an
// unknown name as for a wrong password.
func (s *Service) Authenticate(name, password []byte) *Account {
	a := s.accounts.Load()
	if a.open() && string(name) == DefaultUser {
		return a.anyone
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
	if found == nil || matches == 0 {
		return nil
	}
	return found
}

// Account finds an account by its name, or gives nil.
func (s *Service) Account(name string) *Account {
	a := s.accounts.Load()
	if a.open() && name == DefaultUser {
		return a.anyone
	}
	return a.byName[name]
}

// Users lists who may call, by name and without their passwords.
func (s *Service) Users() (users []User) {
	a := s.accounts.Load()
	if a.open() {
		return []User{{Name: a.anyone.Name, Operator: a.anyone.Operator, Rights: a.anyone.rights}}
	}
	for _, name := range slices.Sorted(maps.Keys(a.byName)) {
		account := a.byName[name]
		users = append(users, User{
			Name: name, Operator: account.Operator, Reader: account.Reader, Rights: account.rights,
		})
	}
	return users
}

// SetUsers replaces who may call, and gives the names of those who are gone or have other rights.
func (s *Service) SetUsers(users []User) (gone map[string]bool) {
	s.setting.Lock()
	defer s.setting.Unlock()
	before := s.accounts.Load()
	now := newAccounts(users, s.ledger, before)
	s.setQuotas(users, now)
	s.accounts.Store(now)
	return before.without(now)
}

// setQuotas puts quotas in force, also for those who are connected.
func (s *Service) setQuotas(users []User, a *accounts) {
	counts := false
	for _, user := range users {
		var quota *tally
		if user.Quota != (Quota{}) {
			all := user.Quota.tally()
			quota = &all
		}
		a.byName[user.Name].usage.quota.Store(quota)
		counts = counts || user.Quota.Sessions+user.Quota.Locks+user.Quota.Waiters > 0
	}
	s.keepLedger(counts)
}

// without marks the accounts that the next ones leave out, and gives their names. The mark stops a
// connection that became one of them a moment ago and does not show it yet.
func (a *accounts) without(next *accounts) map[string]bool {
	gone := map[string]bool{}
	if a.open() && !next.open() {
		a.anyone.revoke()
		gone[a.anyone.Name] = true
	}
	for name, before := range a.byName {
		if after := next.byName[name]; after == nil || after.valid != before.valid {
			before.revoke()
			gone[name] = true
		}
	}
	return gone
}
