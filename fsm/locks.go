package fsm

import "github.com/coordd/coordd/fsm/command"

// The lock commands of the first kinds are holds with fewer choices. No door proposes them;
// programs that embed a node may.

func (e *effects) acquire(op command.LockAcquire) command.Reply {
	return e.acquireHold(command.HoldAcquire{
		Names:            []string{op.Name},
		By:               command.Credentials{Session: op.Session, Secret: op.SecretHash},
		Owner:            op.Owner,
		TTLMilliseconds:  op.TTLMilliseconds,
		WaitMilliseconds: op.WaitMilliseconds,
	})
}

func (e *effects) renew(op command.LockRenew) command.Reply {
	return e.renewHold(command.HoldRenew{
		Name:            op.Name,
		Hold:            command.HoldRef{Token: op.Token},
		TTLMilliseconds: op.TTLMilliseconds,
	})
}

func (e *effects) release(op command.LockRelease) command.Reply {
	return e.releaseHold(command.HoldRelease{
		Name: op.Name,
		Hold: command.HoldRef{Token: op.Token},
		By:   command.Credentials{Session: op.Session, Secret: op.SecretHash},
	})
}

// cancel needs no credentials: the id of the acquire is enough.
func (e *effects) cancel(op command.LockCancel) command.Reply {
	a, _ := e.m.state.acquires.Get(op.Waiter)
	e.withdraw(op.Name, op.Waiter, a.session, cancelTarget{})
	e.meet(op.Name) // whose Redis value may be over, so that the next one in the queue gets it
	return command.OK()
}
