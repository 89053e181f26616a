package rest

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// Errors that every operation may return, and those shared by a group of operations.
var (
	errorsOfAll = []command.Code{
		command.CodeGeneric, command.CodeLimit, command.CodeQuota, command.CodeNoAuth,
		command.CodeWrongPassword, command.CodeNoPermission,
		command.CodeNoLeader, command.CodeShuttingDown, command.CodeBusy, command.CodeUnknownOutcome,
	}
	errorsOfSessions = []command.Code{command.CodeNoSession, command.CodeBadSecret}
	errorsOfNumbers  = []command.Code{command.CodeStaleRequest, command.CodeConflict}
	errorsOfAcquires = []command.Code{
		command.CodeReserved, command.CodeHeld, command.CodeConflict, command.CodeDeadlock,
		command.CodeWaitTimeout, command.CodeCancelled, command.CodeNotHeld,
	}
	errorsOfHolds = []command.Code{command.CodeNotHeld}
)

// errorsOf lists the additional errors of individual operations.
var errorsOf = map[string][]command.Code{
	"getSession":      {command.CodeNoSession},
	"killSession":     {command.CodeNoSession},
	"renewSession":    errorsOfSessions,
	"closeSession":    {command.CodeBadSecret},
	"forceUnlock":     {command.CodeNotHeld, command.CodeConflict},
	"transfer":        {command.CodeNoCandidate},
	"readEvents":      {command.CodeTooOld},
	"createPool":      {command.CodePoolExists, command.CodeReserved, command.CodeConflict},
	"getPool":         {command.CodeNoPool},
	"deletePool":      {command.CodeNoPool, command.CodePoolBusy, command.CodeConflict},
	"alterPool":       {command.CodeNoPool},
	"getPoolTable":    {command.CodeNoPool},
	"explainKey":      {command.CodeNoPool},
	"pinPartition":    {command.CodeNoPool},
	"parkPartition":   {command.CodeNoPool},
	"resumePartition": {command.CodeNoPool},
	"evictWorker":     {command.CodeNoPool, command.CodeNoWorker, command.CodeConflict},
	"acquireLock":     {command.CodeLocked, command.CodeDone, command.CodeOutOfMemory},
	"awaitLock":       {command.CodeDone},
	"finishJob":       {command.CodeConflict, command.CodeOutOfMemory},
	"describeLock":    errorsOfHolds,
	"renewLock":       errorsOfHolds,
	"releaseLock":     errorsOfHolds,
	"proclaim":        errorsOfHolds,
	"resign":          errorsOfHolds,
	"acquireLocks":    {command.CodeLocked},
	"cancelLock":      {command.CodeNotHeld},
	"acquirePermits":  {command.CodeLocked},
}

// errors returns the names of the errors that the route may return, by HTTP status.
func (r *route) errors() map[int][]string {
	codes := slices.Concat(errorsOfAll, errorsOf[r.id])
	if r.field("session", inBody) != nil {
		codes = append(codes, errorsOfSessions...)
	}
	if r.field("request", inBody) != nil {
		codes = append(codes, errorsOfNumbers...)
	}
	if r.answer.kind == granted {
		codes = append(codes, errorsOfAcquires...)
	}
	if r.id == "transfer" {
		codes = append(codes, errorsOfHolds...)
	}
	switch {
	case r.inBody():
		return byStatus(codes, transport.CrossOrigin, transport.TooLarge,
			transport.UnsupportedMediaType)
	case !safe(r.method):
		return byStatus(codes, transport.CrossOrigin)
	}
	return byStatus(codes)
}

// commonErrors returns the errors of an operation that has no specific ones.
func commonErrors() map[int][]string {
	return byStatus(errorsOfAll, transport.CrossOrigin, transport.TooLarge,
		transport.UnsupportedMediaType)
}

func byStatus(codes []command.Code, more ...transport.Outcome) map[int][]string {
	rows := append([]transport.Outcome{transport.Internal}, more...)
	for _, code := range codes {
		rows = append(rows, transport.OutcomeOf(code))
	}
	found := map[int][]string{}
	for _, row := range rows {
		if !slices.Contains(found[row.Status], row.Name) {
			found[row.Status] = append(found[row.Status], row.Name)
		}
	}
	for _, names := range found {
		slices.Sort(names)
	}
	return found
}
