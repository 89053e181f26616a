// Package client takes locks from a coordd cluster.
//
// Most programs need one [Locker]. It runs functions under locks, and recovers by itself from
// outages and from pauses of the process. This program uses "coordd dev", or the cluster that the
// variables of [OptionsFromEnv] name:
//
//	package main
//
//	import (
//		"context"
//		"fmt"
//		"log"
//
//		"github.com/coordd/coordd/client"
//	)
//
//	func main() {
//		if err := run(context.Background()); err != nil {
//			log.Fatal(err)
//		}
//	}
//
//	func run(ctx context.Context) error {
//		options, err := client.OptionsFromEnv()
//		if err != nil {
//			return err
//		}
//		locker, err := client.NewLocker(options, client.SessionOptions{})
//		if err != nil {
//			return err
//		}
//		defer locker.Close(ctx)
//		return locker.Do(ctx, "nightly-report", func(ctx context.Context, token uint64) error {
//			fmt.Println("working with token", token) // Stop when ctx ends.
//			return nil
//		})
//	}
//
// The function's context ends if the lock is lost. The token is a fencing token: a number that
// grows with each new holder. Send it with every write, so that the resource can refuse a former
// holder. Package client/guard helps with that.
//
// # Common tasks
//
//   - [Locker.Do] waits for a lock. [Locker.TryDo] returns an error if the lock is taken.
//   - [Locker.Mutex], [Locker.RWLock], [Locker.Semaphore] and [Locker.MultiLock] return handles.
//     Locking one returns a [Held], which has the token and the context, and must be released.
//   - A [LockOption] limits how long a lock is held, names its owner, or makes it reentrant.
//   - [Locker.Once] and [Locker.OncePer] run a scheduled job in one of its instances.
//   - [Election.Run] elects one leader among the copies of a service.
//   - [Pool.Run] divides partitions among worker processes, and calls a function for each partition
//     that this process owns. Workers that answer requests use [Pool.Join] and [Pool.Router].
//   - [Client.TryLease] and [Client.Lease] take locks with a TTL that the program renews itself.
//   - [Client.Info], [Client.Locks], [Client.History] and [Client.Watch] show who holds what.
//     Operators can end locks with [Client.ForceUnlock] and [Client.KillSession].
//   - Package client/clienttest runs a cluster inside a test.
//
// # Clients and sessions
//
// A [Client] holds one connection, which all goroutines share. It moves to another node when that
// connection fails, and retries requests when that is safe. Get one from [Locker.Client] or [Dial].
//
// A [Session] owns locks, and sends keepalives in the background. If none reaches the cluster for
// the session's TTL, the cluster frees its locks, and the session is lost for good. A Locker then
// opens another. Use [Client.OpenSession] to manage a session yourself, and [Client.ResumeSession]
// to keep locks across a restart.
//
// # What a lock guarantees
//
// The context of a lock ends before the cluster grants the lock to another client, as long as the
// process runs and the rate of its clock is within [Options.RateTolerance] of the leader's. A
// process that is paused, by SIGSTOP, a debugger or a suspended machine, can still write before it
// notices the loss. So can a holder whose lock an operator takes away without waiting. In both
// cases, only a resource that checks the token is protected.
//
// # How the deadline is computed
//
// The reply to a keepalive has two times of the cluster's clock: n, when it was committed, and d,
// when the session would expire. Let s be the local time at which it was sent, and ρ the rate
// tolerance. The commit came after s, so the cluster's clock cannot reach d before s + (d-n)/(1+ρ).
// The client treats the session as lost from s + (d-n)·(1-ρ)/(1+ρ) - [Options.Margin], which also
// allows for the drift of its own clock. On Linux and macOS, that clock includes the time in which
// the machine was suspended.
//
// # Errors
//
// A refused acquire returns a [*HeldError], a [*DeadlockError] or a [*ConflictError]. A wait that
// times out matches [context.DeadlineExceeded], and wraps a [*HeldError] if the holder is known. A
// lost lock or session is a [*LostError], which matches [ErrLost]. If no node can answer, the error
// is an [*UnreachableError], which matches [ErrNoLeader] if the cluster has no leader. Other
// refusals are a [*ServerError]. [Definite] reports whether a request certainly had no effect.
//
// An acquire that fails leaves no lock behind. If it may have reached the cluster, the client
// cancels it in the background, until the cluster answers or the session ends.
package client
