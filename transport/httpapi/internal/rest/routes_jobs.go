package rest

import (
	"net/http"

	"github.com/coordd/coordd/fsm/command"
)

// Fields that name a run of a scheduled job.
var (
	fTick = field{name: "tick", in: inBody, option: "TICK", least: 1, most: command.MaxNameBytes,
		notNull: true, about: "names one run of a job, such as its date"}
	fPeriod = field{name: "period_ms", in: inBody, kind: number, option: "PERIOD",
		least: command.MinJobPeriod, most: command.MaxJobPeriod, notNull: true,
		about: "instead of tick: the job's period in milliseconds; successful calls begin at least " +
			"half of it apart"}
	fKeep = field{name: "keep_ms", in: inBody, kind: number, option: "KEEP",
		least: command.MinJobKeep, most: command.MaxJobKeep,
		about: "how long the mark of a run lasts, in milliseconds; 26 hours by default"}
)

// jobAcquireFields make an acquire that of a job. A null tick or period is refused, because the
// request would take a plain lock and run the job again.
var jobAcquireFields = []field{fTick, fPeriod, fKeep, {
	name: "age_ms", in: inBody, kind: number, option: "AGE", with: []string{"period_ms"},
	most:  command.MaxJobKeep + command.MaxJobPeriod/2,
	about: "with period_ms: the time since the first attempt at this run, in milliseconds",
}}

// runProperties are those that the history of a lock adds for the run of a job.
var runProperties = []property{
	{name: "outcome", rare: true, about: "only for the run of a job: succeeded, failed or lost"},
	{name: "tick", rare: true, about: "only for the run of a job: its tick, or empty"},
	{name: "period_ms", is: aNumber, rare: true, about: "only for the run of a job: its period, or 0"},
}

var (
	jobRunShape = &shape{"JobRun", "One run of a scheduled job.", []property{
		{name: "outcome", about: "succeeded, failed, lost or running"},
		{name: "at_unix_ms", is: aNumber,
			about: "Unix time of its mark or its end; for the run that holds the lock, of its grant"},
		{name: "duration_ms", is: aNumber, about: "time since its grant; 0 if that is unknown"},
		{name: "tick", about: "its tick, or empty"},
		{name: "period_ms", is: aNumber, about: "its period, or 0"},
		{name: "client", about: "client name of its session, or else its owner; may be empty"},
		pToken,
	}}
	jobSkipShape = &shape{"JobSkip", "A call of a scheduled job that did not run.", []property{
		{name: "at_unix_ms", is: aNumber, about: "Unix time of the refusal"},
		{name: "reason", about: "already_done, running_elsewhere or no_room"},
	}}
	jobShape = &shape{"Job", "A scheduled job.", []property{
		{name: "name", about: "name of the job and of its lock"},
		{name: "tick", about: "tick of the last success, or empty"},
		{name: "period_ms", is: aNumber, about: "period of the last success, or 0"},
		{name: "last_success_unix_ms", is: aNumber, about: "Unix time of the last success, or 0"},
		{name: "marks", is: aNumber, about: "number of its ticks that are marked as done"},
		{name: "reservations", is: aNumber, rare: true, about: "number of its lost runs that keep the " +
			"room for a late mark; absent below machine version 17, like all the following"},
		{name: "failures", is: aNumber, rare: true,
			about: "runs that have failed or were lost since the last success"},
		{name: "last_success", is: anObject, of: jobRunShape, rare: true, about: "absent for none"},
		{name: "last_failure", is: anObject, of: jobRunShape, rare: true,
			about: "the last run that failed or was lost; absent for none"},
		{name: "last_skip", is: anObject, of: jobSkipShape, rare: true, about: "absent for none"},
		{name: "running", is: anObject, of: jobRunShape, rare: true,
			about: "the run that holds the lock, which may have succeeded already; absent for none"},
	}}
	jobListShape = &shape{"JobList", "A page of jobs.", []property{
		pCursor, {name: "jobs", is: objects, of: jobShape, about: "jobs, in no particular order"},
	}}
	forgottenShape = &shape{"JobsForgotten", "One step of removing marks or statuses.", []property{
		pCursor, {name: "removed", is: aNumber, about: "how many this step has removed"},
	}}
)

var jobRoutes = []*route{
	{
		method: http.MethodGet, pattern: "/v1/jobs", id: "listJobs", command: "JOB.LIST", group: "jobs",
		summary: "Lists the scheduled jobs with their status, a page at a time.",
		fields: []field{fCursor, fCount, fMatch,
			{name: "failing", in: inQuery, kind: flag, option: "FAILING",
				about: "only the jobs that have failed since their last success"}},
		answer: answer{status: http.StatusOK, shape: jobListShape, says: "a page of jobs"},
	},
	{
		method: http.MethodPost, pattern: "/v1/jobs/{name}/done", id: "finishJob", command: "JOB.DONE",
		group: "jobs",
		summary: "Marks a run as done, and releases the job's lock. Give the tick or the period of " +
			"the acquire. Retry it until you get a response.",
		fields: []field{
			fName,
			{name: "token", in: inBody, required: true, pattern: `^[0-9]+$`,
				about: "the token of the grant, as a string"},
			fTick, fPeriod, fKeep,
			{name: "began_ms", in: inBody, kind: number, option: "BEGAN", least: 1, most: maxSafe,
				with: []string{"period_ms"}, about: "with period_ms: began_ms of the grant"},
			fSession,
			{name: "close", in: inBody, kind: flag, option: "CLOSE", with: []string{"session"},
				about: "with session: also close the session"},
			{name: "keep_lock", in: inBody, kind: flag, option: "HOLD",
				about: "keep the lock, as for a clean-up; needs machine version 17"},
		},
		one:    []string{"tick", "period_ms"},
		answer: answer{kind: nothing, status: http.StatusNoContent, says: "the run is marked"},
	},
	{
		method: http.MethodPost, pattern: "/v1/jobs/forget", id: "forgetJobs", command: "JOB.FORGET",
		group: "jobs", operators: true,
		summary: "Removes marks, so that their runs are repeated; for operators. The first request " +
			"only returns a cursor. Repeat it with each cursor until that is empty.",
		fields: []field{
			{name: "match", in: inBody, required: true, least: 1, most: command.MaxPatternBytes,
				about: "glob pattern for NAME#once:TICK, or for the NAME of a job with a period"},
			{name: "reason", in: inBody, option: "REASON", required: true, least: 1,
				most: command.MaxReasonBytes, about: "the reason, which the node logs"},
			{name: "status", in: inBody, kind: flag, option: "STATUS",
				about: "remove the statuses of the jobs whose NAME matches instead, and no mark"},
			{name: "cursor", in: inBody, kind: cursorText, option: "CURSOR", pattern: cursorPattern,
				about: "cursor of the previous response"},
		},
		answer: answer{status: http.StatusOK, shape: forgottenShape, says: "the progress"},
	},
}
