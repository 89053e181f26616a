package native

import (
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

func parseForce(r request) (Call, *command.Reply) {
	unlock, fingerprint, refusal := parseForceOptions(r.database, r.argv, r.who.actor())
	var op command.Op = unlock
	if fingerprint != nil {
		op = command.ForceUnlockIf{Unlock: unlock, Fingerprint: *fingerprint}
	}
	call := r.logged(op, "ended a hold",
		"lock", unlock.Name, "reason", unlock.Reason, "now", unlock.Now)
	call.filter = func(reply command.Reply) command.Reply {
		return r.service.explainFailure(r.who.Account, []string{unlock.Name}, command.CodeNotHeld, reply)
	}
	return call, refusal
}

// parseForceOptions parses LOCK.FORCE. The fingerprint is nil if the option is absent.
func parseForceOptions(
	database uint8, argv [][]byte, actor string,
) (op command.ForceUnlock, fingerprint *command.Fingerprint, _ *command.Reply) {
	op = command.ForceUnlock{Name: string(argv[1]), Actor: actor}
	o := &options{command: "LOCK.FORCE", left: argv[2:]}
	o.check(checkLockName(database, argv[1]))
	takeFingerprint := func(values [][]byte) {
		parsed, refusal := parseFingerprint(values[0])
		o.check(refusal)
		fingerprint = &parsed
	}
	for o.more() {
		switch {
		case o.text("reason", "a reason", command.MaxReasonBytes, &op.Reason),
			o.waiter("waiter", &op.Waiter), o.values("fingerprint", 1, takeFingerprint):
		case o.flag("now"):
			op.Now = true
		default:
			o.unknown()
		}
	}
	if op.Reason == "" {
		o.fail(errorf("LOCK.FORCE needs REASON text: it is kept in the history of the lock"))
	}
	return op, fingerprint, o.problem()
}

// parseFingerprint is the inverse of command.Fingerprint.String.
func parseFingerprint(argument []byte) (command.Fingerprint, *command.Reply) {
	digits, id, _ := strings.Cut(string(argument), ".")
	hash, hashErr := strconv.ParseUint(digits, 16, 64)
	newest, idErr := command.ParsePosition(id)
	if hashErr != nil || idErr != nil {
		return command.Fingerprint{}, refuse("%q is not a fingerprint; inspect the lock and copy its "+
			"fingerprint unchanged", clipped(argument))
	}
	return command.Fingerprint{Newest: newest, Hash: hash}, nil
}
