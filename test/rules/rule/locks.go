package rule

// lockRules are those of native locks: owners, waits and what is left behind.
var lockRules = []Rule{
	red("S12", "owner", "The owner of a lock is an owner id within a session, so two of one session exclude each other.",
		"fsm", "TestS12_OwnersOfOneSessionExcludeEachOther",
		in("fsm", "effects.acquireAgain",
			`id, a, found := s.acquireOf(key, op.By.Session, op.Owner)`,
			`id, a, found := s.firstHolder(key)
found = found && a.session == op.By.Session`)),
	red("S12", "once", "A reentrant owner is counted once for a request.",
		"fsm", "TestS12_OwnersOfOneSessionExcludeEachOther",
		in("fsm", "effects.runNumbered",
			`if record, found := s.results.Get(resultKey{op.By.Session, op.Number}); found {`,
			`if record, found := s.results.Get(resultKey{op.By.Session, op.Number}); found &&
	record.lock == "never" {`)),
	red("S12", "opt-in", "Only who wants to hold a lock more than once is counted more than once.",
		"fsm", "TestS12_OwnersOfOneSessionExcludeEachOther",
		in("fsm", "effects.acquireAgain",
			`case a.stage == stageHeld && op.Reentrant:`,
			`case a.stage == stageHeld:`)),
	red("S12", "circles", "Who waits for whom is asked of owners, never of sessions.",
		"fsm", "TestS12_OwnersOfOneSessionExcludeEachOther",
		in("fsm", "partyOf",
			`return party{session: a.session, owner: a.owner}`,
			`return party{session: a.session}`),
		in("fsm", "state.eachOfOwner",
			`s.owners.From(ownerKey{session: session, owner: owner}, func(k ownerKey, _ none) bool {
	return k.session == session && k.owner == owner && yield(k.name, k.id)`,
			`s.owners.From(ownerKey{session: session}, func(k ownerKey, _ none) bool {
	return k.session == session && yield(k.name, k.id)`)),
	red("S12", "several", "An owner without an id may be several, and is never part of a circle.",
		"fsm", "TestS12_OwnersOfOneSessionExcludeEachOther",
		in("fsm", "partyOf",
			`if a.named() {
	return party{session: a.session, owner: a.owner}
}
return party{id: id}`,
			`return party{session: a.session, owner: a.owner}`),
		in("fsm", "state.cycle",
			`if !a.named() || !s.involved(a) {`,
			`if a.session.IsZero() {`),
		in("fsm", "search.meet",
			`if !a.named() {
	return c
}
l.s.eachOfOwner(p.session, p.owner, func(_ nameKey, other command.WaiterID) bool {
	if record, _ := l.s.acquires.Get(other); record.stage == stageWaiting {`,
			`l.s.acquires.All(func(other command.WaiterID, record acquireRecord) bool {
	if record.stage == stageWaiting && record.session == p.session && record.owner == p.owner {`)),
	red("S12", "handles", "Each handle of the client is an owner of its own.",
		"client", "TestS12_GoroutinesThatShareAHandleExcludeEachOther",
		in("client", "Session.claim", `s.owners.serial++`, ``)),
	red("S23", "granted", "A cancel releases the grant if that came first.",
		"fsm", "TestS23_ACancelledAcquireHoldsNothing",
		in("fsm", "effects.withdraw", `e.cancelGrant(id, a, target)`, `_ = target`)),
	red("S23", "place-first", "A cancel takes the place first, so that a name that falls free goes to somebody else.",
		"fsm", "TestS23_ACancelledAcquireHoldsNothing",
		in("fsm", "effects.withdraw",
			`a, ok := s.acquires.Get(id)`,
			`e.meet(name)
a, ok := s.acquires.Get(id)`)),
	red("S23", "holds", "A cancel ends a hold that came first, however the acquire is named.",
		"fsm", "TestS23_ACancelIsTheLastWord",
		in("fsm", "effects.withdraw", `e.cancelGrant(id, a, target)`, `_ = target`)),
	red("S23", "before", "A request that was cancelled before it came has no effect when it comes.",
		"fsm", "TestS23_ACancelIsTheLastWord",
		in("fsm", "effects.cancelHold", `if problem := e.forswear(op); problem != nil {
	return *problem
}`, ``)),
	red("S23", "client", "The client withdraws what it waits for no longer.",
		"client", "TestS23_AGivenUpWaitHoldsNothing",
		in("client", "Session.cancel",
			`err := s.requestUnlessAdopted(s.ctx, oneAttempt, words...)`,
			`_, err := words, error(nil)`)),
	red("S23", "retried", "A node's own cancel does not end a hold that a retry may have received.",
		"transport/httpapi/internal/rest", "TestS23_NodeDoesNotCancelTheGrantOfARetry",
		in("internal/native", "Service.cancelWait",
			`a.Op.Owner == "" && a.Number.Number == 0`, `a != nil`)),
	red("S23", "repeated", "The client repeats a cancel until it is answered.",
		"client", "TestS23_ACancelIsRepeatedUntilItIsAnswered",
		in("client", "cleanupQueue.run", `isAnswer(err) {`, `q != nil {`)),
	red("S23", "revoked", "A session frees its locks after its user has lost their names.",
		"client", "TestS23_CleanUpSparesRivalsAndOutlastsFaultsQuietly",
		in("internal/native", "Account.GivesUp", `len(argv) < 3 ||`, `len(argv) > 0 ||`)),
	red("S23", "one-back-off", "The client's clean-up requests share one back-off.",
		"client", "TestS23_CleanUpSparesRivalsAndOutlastsFaultsQuietly",
		in("client", "cleanupQueue.finish", `q.window = 1`, `q.window = 1024`)),
	red("S23", "own-lease", "An abandoned acquire of a lease releases only its own grant.",
		"client", "TestS23_CleanUpSparesRivalsAndOutlastsFaultsQuietly",
		in("client", "leaseRequest.search", `holder.Owner == r.owner && `, ``)),
	red("S23", "no-connection", "A place that is looked for over another connection is withdrawn too.",
		"client", "TestS23_CancelDuringReconnectRemovesWaiter",
		in("client", "Session.keepPlace",
			`case err == nil || endsWait(err)`,
			`case err == nil || isUnreachable(err) || endsWait(err)`)),
	red("S23", "mark", "The low-water mark waits until the acquire was cancelled.",
		"client", "TestS23_LowWaterMarkWaitsForCancel",
		in("client", "Session.settle",
			`defer request.done()`,
			`request.done()`)),
	red("S23", "second-try", "A refusal of the second try does not settle the first.",
		"client", "TestS23_RejectedRetryLeavesNoHold",
		in("client", "Session.settle",
			`if !unsure || err == nil {`,
			`if !unsure || err == nil || !isUnreachable(err) {`)),
	red("S23", "unrenewed-lease", "A lease that cannot be handed out is given back.",
		"client", "TestS23_LeaseIsReleasedIfFirstRenewalFails",
		in("client", "Client.waitForLease",
			`request.abandon()`,
			``)),
	red("S23", "transfer", "A leader whose transfer gets no answer resigns.",
		"client", "TestS23_TransferTimeoutResigns",
		in("client", "Leadership.Transfer",
			`released := l.free(ctx)`,
			`released := error(nil)`)),
	red("S24", "dead", "Nothing is handed to a session that has ended.",
		"fsm", "TestS24_NothingIsHandedToTheDeadAndNobodyBarges",
		in("fsm", "effects.nextWaiter",
			`case !waiter.bound.IsZero() && !s.alive(waiter.bound):`,
			`case !waiter.bound.IsZero() && !s.sessions.Has(waiter.bound):`)),
	red("S24", "late", "Nothing is handed to a waiter whose wait is over.",
		"fsm", "TestS24_NothingIsHandedToTheDeadAndNobodyBarges",
		in("fsm", "effects.nextWaiter", `case waiter.deadline <= s.now:`, `case waiter.deadline < 0:`)),
	red("S24", "queue", "Who comes does not overtake who waits, also on a name whose holder has just gone.",
		"fsm", "TestS24_NothingIsHandedToTheDeadAndNobodyBarges",
		in("fsm", "nameRecord.isReserved",
			`return r.holding == holdingNone && (r.queued > 0 || r.deadline != 0)`,
			`return r.holding == holdingNone && r.deadline != 0`),
		in("fsm", "effects.touch",
			`if record.queued > 0 {
	e.catchUp(key)
}
return s.withOwner(key)`,
			`return s.withOwner(key)`)),
	red("S24", "readers", "A reader does not overtake a writer that waits.",
		"fsm", "TestS24_HoldsSkipTheDeadAndNobodyBarges",
		in("fsm", "state.blockedOn",
			`if record.queued > 0 || record.isRedis()`,
			`if record.isRedis()`)),
	red("S24", "holds-dead", "No hold is granted to a session that has ended.",
		"fsm", "TestS24_HoldsSkipTheDeadAndNobodyBarges",
		in("fsm", "effects.nextWaiter",
			`case !waiter.bound.IsZero() && !s.alive(waiter.bound):`,
			`case !waiter.bound.IsZero() && !s.sessions.Has(waiter.bound):`)),
	red("S38", "floor", "The floor of a lock outlives whoever held it, however the hold ended.",
		"fsm", "TestS38_AFloorOutlivesItsHolder",
		in("fsm", "acquireRecord.keptUntil",
			`if a.atLeast > 0 {`,
			`if a.atLeast > 0 && end.reason == ReasonReleased {`)),
	red("S38", "released", "A release does not end the floor either.",
		"fsm", "TestS38_AFloorOutlivesItsHolder",
		in("fsm", "acquireRecord.keptUntil", `if a.atLeast > 0 {`, `if a.atLeast > 0 && !end.wished {`)),
}

// namespaceRules are those by which Redis commands and native locks keep off each other.
var namespaceRules = []Rule{
	red("S11", "condition", "A condition on a name that is held natively is answered as if another value stood there.",
		"transport/resp", "TestS11_RedisCommandsNeverChangeANativeHold",
		in("fsm", "nameRecord.admits",
			`present := r.isRedis()`,
			`present := r.holding != holdingNone`)),
	red("S11", "overwrite", "A plain write of a name that is held natively is refused.",
		"fsm", "TestS11_NoRedisCommandChangesANativeHold",
		in("fsm", "effects.set",
			`if record.locked() && (op.Condition == command.Always || op.Condition == command.IfNotEqual) {`,
			`if record.locked() && op.Condition == command.IfNotEqual {`)),
	red("S11", "unlocked", "So is every write that asks nothing.",
		"fsm", "TestS11_NoRedisCommandChangesANativeHold",
		in("fsm", "effects.openUnlocked",
			`if problem == nil && record.locked() {`,
			`if problem == nil && record.locked() && name.Key == "" {`)),
	red("S11", "half", "A command of several keys does nothing at all when one of them is held natively.",
		"fsm", "TestS11_EveryRedisWriteAgainstEveryNativeState",
		in("fsm", "effects.multiSet", `case record.locked():
		return lockedError(key, record)
	}
}
for _, pair := range op.Pairs {
	key := keyOf(pair.Name)
	record, _ := e.m.state.names.Get(key)`, `case key.key == "":
	}
}
for _, pair := range op.Pairs {
	key := keyOf(pair.Name)
	record, _ := e.m.state.names.Get(key)
	if record.locked() {
		return lockedError(key, record)
	}`)),
	red("S11", "delete", "A delete of a name that is held natively is refused with LOCKED.",
		"transport/resp", "TestS11_RedisCommandsNeverChangeANativeHold",
		in("fsm", "effects.deleteAll", `if record.locked() {`, `if record.locked() && key.key == "" {`)),
	red("S11", "opaque", "What GET answers of a name that is held natively equals nothing that a script compares with.",
		"fsm", "TestS11_EveryRedisWriteAgainstEveryNativeState",
		in("fsm", "view.opaque",
			`case v.moment != "":`,
			`case v.moment == "never":`),
		in("fsm", "view.opaque",
			`case !v.script.IsZero():`,
			`case v.script.Index == 1<<60:`)),
	red("S11", "reverse", "A native acquire waits while a Redis value stands there.",
		"fsm", "TestS11_EveryNativeCommandAgainstARedisValue",
		in("fsm", "state.blockedOn",
			`record.queued > 0 || record.isRedis() || !lock.fits(a)`,
			`record.queued > 0 || !lock.fits(a)`)),
	red("S11", "reverse-release", "A native release never touches a Redis value.",
		"transport/resp", "TestS11_NativeCommandsNeverChangeARedisHold",
		in("fsm", "state.find",
			`problem = &gone`,
			`if record, _ := s.names.Get(key); record.holding == holdingString &&
	record.token == hold.Token {
	s.names.Remove(key)
}
problem = &gone`)),
	red("S11", "watch", "WATCH sees native grants and their ends.",
		"transport/resp", "TestS11_WatchSeesNativeGrants",
		in("fsm", "effects.show", `record.revision = s.nextRevision()
if record.holding == holdingNone {`, `if record.holding == holdingNone {`)),
}
