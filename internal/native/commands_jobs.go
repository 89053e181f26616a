package native

// jobCommands are the commands for scheduled jobs. LOCK.ACQUIRE starts a run.
var jobCommands = map[string]spec{
	"JOB.DONE": {
		-5, roleUser, givesBack, fastWrite, firstName, parseJobDone,
		"name token <TICK tick | PERIOD ms BEGAN ms> [KEEP ms] " +
			"[SESSION id secret [OWNER owner] [CLOSE]]",
		"Marks a run of a job as done, and releases its lock if the token still holds it. CLOSE " +
			"also closes the session. The permission for LOCK.ACQUIRE includes it.",
	},
	"JOB.LIST": {
		-1, roleReader, addsNothing, slowRead, noNames, parseJobList,
		"[CURSOR cursor] [COUNT n] [MATCH glob]",
		"Lists the jobs, each with its last success and its number of marks. The permission for " +
			"LOCK.LIST includes it.",
	},
	"JOB.FORGET": {
		-4, roleOperator, addsNothing, adminWrite, noNames, parseJobForget,
		"glob REASON text [CURSOR cursor]",
		"Removes the marks whose NAME#once:TICK matches, and the records of periods whose NAME " +
			"matches; for operators. The first call only returns a cursor. Repeat it with each " +
			"cursor until that is empty.",
	},
}
