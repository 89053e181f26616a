package native

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
)

// Account is a user as the service holds it. It keeps only the hashes of passwords.
type Account struct {
	Name     string
	Operator bool
	Reader   bool

	disabled    bool
	permissions access.Permissions
	quota       tally // 0 means no limit
	hashes      [][sha256.Size]byte
	usage       *usage // nil for the anonymous account
	validity    *validity

	// logins has a copy of the account for each password. The copy for a password that is removed
	// gets no successor, so its connections never gain rights.
	logins map[[sha256.Size]byte]*Account
}

// validity is shared by the successive accounts of a user, as long as none has fewer rights than
// its predecessor.
type validity struct {
	ctx    context.Context // ends when the user is removed or loses a right
	revoke context.CancelFunc
	latest atomic.Pointer[Account]
}

// Disabled reports whether the user is kept from authenticating.
func (a *Account) Disabled() bool { return a.disabled }

// Gone reports whether the user has been removed or has lost a right.
func (a *Account) Gone() bool {
	return a != nil && a.validity != nil && a.validity.ctx.Err() != nil
}

// Latest returns the account with the rights that the user has gained since a was created, up to
// the removal of the password with which it authenticated. If a is nil or Gone, so is the result.
func (a *Account) Latest() *Account {
	if a == nil || a.validity == nil {
		return a
	}
	return a.validity.latest.Load()
}

// Context returns a context that also ends when the account is Gone. The caller must call cancel.
func (a *Account) Context(parent context.Context) (ctx context.Context, cancel context.CancelFunc) {
	ctx, end := context.WithCancel(parent)
	if a == nil || a.validity == nil {
		return ctx, end
	}
	stop := context.AfterFunc(a.validity.ctx, end)
	return ctx, func() { stop(); end() }
}

// covers reports whether a has every right of another account.
func (a *Account) covers(other *Account) bool {
	return (a.Operator || !other.Operator) && (!a.Reader || other.Reader) &&
		(!a.disabled || other.disabled) && a.permissions.Covers(&other.permissions)
}

// inherit shares the validity of the previous account, which may be nil, unless a right is lost.
// It publishes a to open connections, so all other fields must be set.
func (a *Account) inherit(previous *Account) {
	var continued map[[sha256.Size]byte]*Account
	if previous != nil && a.covers(previous) {
		a.validity, continued = previous.validity, previous.logins
	} else {
		a.validity = new(validity)
		a.validity.ctx, a.validity.revoke = context.WithCancel(context.Background())
	}
	logins := make(map[[sha256.Size]byte]*Account, len(a.hashes))
	for _, hash := range a.hashes {
		login := *a
		login.validity = &validity{ctx: a.validity.ctx, revoke: a.validity.revoke}
		if before := continued[hash]; before != nil {
			login.validity = before.validity
		}
		login.validity.latest.Store(&login)
		logins[hash] = &login
	}
	a.logins = logins
	a.validity.latest.Store(a)
}

// DefaultUser is the user of AUTH without a name, and of all clients when no users are configured.
const DefaultUser = "default"

// accounts are the accounts of a node. Without any, every client is the operator "default".
type accounts struct {
	byName    map[string]*Account
	anonymous *Account // for unauthenticated clients; nil if there are users
}

func newAccounts(open bool) *accounts {
	a := &accounts{byName: map[string]*Account{}}
	if open {
		a.anonymous = &Account{Name: DefaultUser, Operator: true, permissions: access.Everything()}
	}
	return a
}

// inherit gives new accounts the usage and validity of the previous ones. An account that loses a
// password does not continue its predecessor if that was outdated, or if it also gains rights,
// which are not meant for clients with the old password.
func (a *accounts) inherit(previous *accounts, ledger *ledger, outdated bool) {
	if a.open() {
		a.anonymous.inherit(previous.anonymous)
	}
	for name, account := range a.byName {
		account.usage = &usage{name: name, ledger: ledger}
		before := previous.byName[name]
		if before != nil {
			account.usage = before.usage
			lost := func(hash [sha256.Size]byte) bool { return !slices.Contains(account.hashes, hash) }
			if slices.ContainsFunc(before.hashes, lost) && (outdated || !before.covers(account)) {
				before = nil
			}
		}
		account.inherit(before)
	}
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
	return found.logins[given]
}

// Account returns the account with that name, or nil.
func (s *Service) Account(name string) *Account {
	a := s.accounts.Load()
	if a.open() && name == DefaultUser {
		return a.anonymous
	}
	return a.byName[name]
}

// Accounts returns the accounts sorted by name.
func (s *Service) Accounts() (sorted []*Account) {
	a := s.accounts.Load()
	if a.open() {
		return []*Account{a.anonymous}
	}
	for _, name := range slices.Sorted(maps.Keys(a.byName)) {
		sorted = append(sorted, a.byName[name])
	}
	return sorted
}

// enforce replaces the accounts, and returns the names of those that were removed or lost a right.
// If the previous users were outdated, that includes a user that loses a password, because its
// clients may have authenticated after its removal.
// A deleted user has no account, but keeps authentication on.
func (s *Service) enforce(users []command.User, outdated bool) (gone map[string]bool) {
	a, permissions := newAccounts(len(users) == 0), s.catalog.Compile(users)
	for i, u := range users {
		if u.Deleted {
			continue
		}
		a.byName[u.Name] = &Account{
			Name: u.Name, Operator: u.Operator, Reader: u.Reader, disabled: u.Disabled,
			hashes: u.Hashes, permissions: permissions[i],
			quota: tally{
				connections: int(u.MaxConnections), sessions: int(u.MaxSessions), locks: int(u.MaxLocks),
				waiters: int(u.MaxWaiters), requests: int(u.MaxRequests),
			},
		}
	}
	return s.setAccounts(a, outdated)
}

// AwaitUsers waits until the node knows the cluster's current users. A node that has just started
// accepts users that have been removed meanwhile, so that operators can inspect it without a
// leader. It returns an error reply if the account must not use the cluster.
func (s *Service) AwaitUsers(ctx context.Context, who *Account) *command.Reply {
	if err := s.node.AwaitUsers(ctx); err != nil {
		refusal := Refusal(err)
		return &refusal
	}
	if who.Gone() {
		refusal := command.Errorf(command.CodeNoAuth, "Authentication required.")
		return &refusal
	}
	return nil
}

func (s *Service) setAccounts(now *accounts, outdated bool) (gone map[string]bool) {
	previous := cmp.Or(s.accounts.Load(), &accounts{})
	now.inherit(previous, s.ledger, outdated)
	s.setQuotas(now)
	s.accounts.Store(now)
	return previous.revokeChanged(now)
}

// setQuotas applies quotas, also to clients that are already connected.
func (s *Service) setQuotas(a *accounts) {
	needsLedger := false
	for _, account := range a.byName {
		var limits *tally
		q := account.quota
		if q != (tally{}) {
			limits = &q
		}
		account.usage.quota.Store(limits)
		needsLedger = needsLedger || q[sessions]+q[locks]+q[waiters] > 0
	}
	s.keepLedger(needsLedger)
}

// revokeChanged revokes the accounts that next removes or narrows, and returns their names. This
// also stops a connection that has just authenticated and is not yet listed under its user.
func (a *accounts) revokeChanged(next *accounts) map[string]bool {
	gone := map[string]bool{}
	if a.open() && !next.open() {
		a.anonymous.validity.revoke()
		gone[a.anonymous.Name] = true
	}
	for name, previous := range a.byName {
		if after := next.byName[name]; after == nil || after.validity != previous.validity {
			previous.validity.revoke()
			gone[name] = true
		}
	}
	return gone
}
