package native

// jobCommands are the commands for scheduled jobs. LOCK.ACQUIRE starts a run.
var jobCommands = map[string]spec{
	"JOB.DONE": {
		-5, roleUser, givesBack, fastWrite, firstName, parseJobDone,
		"name token <TICK tick | PERIOD ms BEGAN ms> [KEEP ms] " +
			"[SESSION id secret [OWNER owner]] [HOLD | CLOSE]",
		"Marks a run of a job as done, and releases its lock if the token still holds it. HOLD keeps " +
			"the lock, and CLOSE also closes the session. The permission for LOCK.ACQUIRE includes it.",
	},
	"JOB.LIST": {
		-1, roleReader, addsNothing, slowRead, noNames, parseJobList,
		"[CURSOR cursor] [COUNT n] [MATCH glob] [FAILING]",
		"Lists the jobs, each with its status and its number of marks. FAILING selects those that " +
			"have failed since their last success. The permission for LOCK.LIST includes it.",
	},
	"JOB.FORGET": {
		-4, roleOperator, addsNothing, adminWrite, noNames, parseJobForget,
		"glob REASON text [STATUS] [CURSOR cursor]",
		"Removes the marks whose NAME#once:TICK matches, and the records of periods whose NAME " +
			"matches; for operators. With STATUS, it removes only the statuses of the jobs whose NAME " +
			"matches. The first call only returns a cursor. Repeat it with each cursor until that is " +
			"empty.",
	},
}
