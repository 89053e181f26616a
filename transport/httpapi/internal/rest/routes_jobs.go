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
		about: "instead of tick: the shortest time between two runs of a job, in milliseconds"}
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

var (
	jobShape = &shape{"Job", "A scheduled job.", []property{
		{name: "name", about: "name of the job and of its lock"},
		{name: "tick", about: "tick of the last success, or empty"},
		{name: "period_ms", is: aNumber, about: "period of the last success, or 0"},
		{name: "last_success_unix_ms", is: aNumber, about: "Unix time of the last success"},
		{name: "marks", is: aNumber, about: "number of its ticks that are marked as done"},
	}}
	jobListShape = &shape{"JobList", "A page of jobs.", []property{
		pCursor, {name: "jobs", is: objects, of: jobShape, about: "jobs, in no particular order"},
	}}
	forgottenShape = &shape{"JobsForgotten", "One step of removing marks.", []property{
		pCursor, {name: "removed", is: aNumber, about: "marks and records that this step has removed"},
	}}
)

var jobRoutes = []*route{
	{
		method: http.MethodGet, pattern: "/v1/jobs", id: "listJobs", command: "JOB.LIST", group: "jobs",
		summary: "Lists the scheduled jobs with their last success, a page at a time.",
		fields:  []field{fCursor, fCount, fMatch},
		answer:  answer{status: http.StatusOK, shape: jobListShape, says: "a page of jobs"},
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
			{name: "cursor", in: inBody, kind: cursorText, option: "CURSOR", pattern: cursorPattern,
				about: "cursor of the previous response"},
		},
		answer: answer{status: http.StatusOK, shape: forgottenShape, says: "the progress"},
	},
}
