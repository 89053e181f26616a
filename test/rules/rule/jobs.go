package rule

// jobBugs repeat or skip a scheduled job.
var jobBugs = []ClusterBug{
	{"job-waiter-not-checked", "a call that has waited runs its job although that is done by now",
		in("fsm", "effects.skipIfDone", `!s.isDone(run)`, `!s.isDone(run) || true`)},
	{"job-skips-a-whole-period", "a success covers a whole period instead of half of it",
		in("fsm", "reader.isDone", `2*(run.began-job.began)`, `(run.began-job.began)`)},
	{"job-ignores-outages", "an outage does not count against periods and minimum times",
		in("fsm", "reader.elapsed", `s.now.Add(s.outages)`, `s.now`)},
}
