package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// loginTimeout is how long a login waits for a starting node to catch up. It is shorter than the
// connect timeouts of clients, so that they get the reason.
const loginTimeout = time.Second

// CheckUsersLoaded returns a LOADING reply if the node has not caught up since its start. A login
// that fails until then may be right, and must get that reply instead of WRONGPASS. It does not
// wait.
func (s *Service) CheckUsersLoaded(ctx context.Context) *command.Reply {
	return s.awaitUsersLoaded(ctx, 0)
}

func (s *Service) awaitUsersLoaded(ctx context.Context, timeout time.Duration) *command.Reply {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if s.node.AwaitUsers(ctx) == nil {
		return nil
	}
	return new(command.Errorf(command.CodeNoLeader, "this node has not loaded the cluster's users "+
		"yet, and does not know this user name and password; retry"))
}

// Login is like Authenticate, but waits up to a second for a starting node to load the users in the
// log before it refuses. The refusal is WRONGPASS, or LOADING if they are still not loaded.
func (s *Service) Login(ctx context.Context, name, password []byte) (*Account, *command.Reply) {
	if account := s.Authenticate(name, password); account != nil {
		return account, nil
	}
	if loading := s.awaitUsersLoaded(ctx, loginTimeout); loading != nil {
		return nil, loading
	}
	if account := s.Authenticate(name, password); account != nil {
		return account, nil
	}
	return nil, new(command.Errorf(command.CodeWrongPassword,
		"invalid username-password pair or user is disabled."))
}
