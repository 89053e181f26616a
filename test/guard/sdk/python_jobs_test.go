package sdk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// failFirstRuns makes the first run of a job in each minute fail at its commit, so that each row
// is that of a call that has taken the run over. A sequence keeps its value in a rollback.
func (d *deployment) failFirstRuns(t *testing.T, scheduler string) {
	t.Helper()
	_, err := d.database.Exec(fmt.Sprintf(`
		CREATE SEQUENCE failed_%[1]s;
		CREATE FUNCTION fail_%[1]s() RETURNS trigger LANGUAGE plpgsql AS $$
		DECLARE minute bigint := floor(extract(epoch FROM now()) / 60);
		BEGIN
			IF (SELECT last_value FROM failed_%[1]s) < minute THEN
				PERFORM setval('failed_%[1]s', minute);
				RAISE 'the first run fails';
			END IF;
			RETURN NULL;
		END $$;
		CREATE CONSTRAINT TRIGGER fail_%[1]s AFTER INSERT ON runs INITIALLY DEFERRED FOR EACH ROW
		WHEN (NEW.job = 'reports:%[1]s') EXECUTE FUNCTION fail_%[1]s()`, scheduler))
	check(t, err)
}

// expectOneRunEachMinute waits for a minute in which three calls have met: one has failed, one has
// taken over, and one was skipped.
func (d *deployment) expectOneRunEachMinute(t *testing.T, scheduler string, callers ...*instance) {
	t.Helper()
	for _, text := range []string{"the first run fails", "Outcome.RAN", "Outcome.ALREADY_DONE"} {
		await(t, "the output "+text, func() bool {
			var output strings.Builder
			for _, caller := range callers {
				output.WriteString(caller.output())
			}
			return strings.Contains(output.String(), text)
		})
	}
	const query = `SELECT max(count) FROM
		(SELECT count(*) FROM runs WHERE job = $1 GROUP BY date_trunc('minute', at)) AS minutes`
	if most := d.value(t, query, "reports:"+scheduler); most != "1" {
		t.Errorf("a minute has %s runs", most)
	}
}

func (s sample) testAPScheduler(t *testing.T) {
	t.Parallel()
	s.failFirstRuns(t, "apscheduler")
	s.expectOneRunEachMinute(t, "apscheduler", s.start(t, nil), s.start(t, nil), s.start(t, nil))
}

// testCeleryBeat takes the command of Python. A folder serves as the broker.
func (s sample) testCeleryBeat(t *testing.T) {
	t.Parallel()
	s.failFirstRuns(t, "celery")
	state := t.TempDir()
	app := fmt.Sprintf(`from job_celery import app
app.conf.broker_url = "filesystem://"
app.conf.broker_transport_options = dict.fromkeys(
    ["data_folder_in", "data_folder_out", "control_folder"], %q
)
`, t.TempDir())
	check(t, os.WriteFile(filepath.Join(s.dir, "with_broker.py"), []byte(app), 0o600))
	s.command = append(s.command, "-m", "celery", "--app=with_broker")
	worker := s.start(t, nil, "worker", "--concurrency=3",
		"--without-gossip", "--without-mingle", "--without-heartbeat")
	for i := range 3 {
		s.start(t, nil, "beat", fmt.Sprintf("--schedule=%s/beat-%d", state, i))
	}
	s.expectOneRunEachMinute(t, "celery", worker)
}

// testPythonTicks takes the command of Python. Each call is a new process, as after a restart, and
// fires the sample's schedule once with a given clock.
func (s sample) testPythonTicks(t *testing.T) {
	t.Parallel()
	const beat = "from celery.beat import Scheduler; job.app.conf.task_always_eager = True; " +
		"beat = Scheduler(job.app); beat.apply_async(beat.schedule['reports:celery']).get()"
	for scheduler, fire := range map[string]string{"apscheduler": "job.report()", "celery": beat} {
		name := "reports:ticks-" + scheduler
		for _, call := range []struct {
			name   string
			second float64
			want   string
		}{
			{"on time", 0, "00:00Z Outcome.RAN"},
			{"restarted", 32, "00:00Z Outcome.ALREADY_DONE"},
			{"late", 50, "00:00Z Outcome.ALREADY_DONE"},
			{"slightly early", 59.9, "00:01Z Outcome.RAN"},
			{"on time after an early one", 60, "00:01Z Outcome.ALREADY_DONE"},
			{"by hand", 165, "00:02Z Outcome.RAN"},
			{"on time after one by hand", 180, "00:03Z Outcome.RAN"},
		} {
			t.Run(scheduler+"/"+call.name, func(t *testing.T) {
				program := fmt.Sprintf("import time, job_%s as job; job.NAME = %q; "+
					"time.time = lambda: 86400 + %g; %s", scheduler, name, call.second, fire)
				s.start(t, nil, "-c", program).expectExit(t, true, "1970-01-02T"+call.want)
			})
		}
		if rows := s.value(t, "SELECT count(*) FROM runs WHERE job = $1", name); rows != "4" {
			t.Errorf("%s has written %s rows, want 4", scheduler, rows)
		}
	}
}

// testDjangoJob takes the command of Python.
func (s sample) testDjangoJob(t *testing.T) {
	t.Parallel()
	const date = "2027-01-31"
	for _, begin := range []string{"atomic().__enter__()", "set_autocommit(False)"} {
		program := fmt.Sprintf("import job_django as j; j.transaction.%s; j.report(%q)", begin, date)
		s.start(t, nil, "-c", program).expectExit(t, false, "call the job outside a transaction")
	}
	_, err := s.database.Exec(`
		CREATE FUNCTION fail_django() RETURNS trigger LANGUAGE plpgsql
		AS $$ BEGIN RAISE 'the commit fails'; END $$;
		CREATE CONSTRAINT TRIGGER fail_django AFTER INSERT ON runs INITIALLY DEFERRED FOR EACH ROW
		WHEN (NEW.job = 'reports:django') EXECUTE FUNCTION fail_django()`)
	check(t, err)
	s.start(t, nil, "job_django.py", date).expectExit(t, false, "the commit fails")
	_, err = s.database.Exec("DROP TRIGGER fail_django ON runs")
	check(t, err)
	s.start(t, nil, "job_django.py", date).expectExit(t, true, "Outcome.RAN")
	s.start(t, nil, "job_django.py", date).expectExit(t, true, "Outcome.ALREADY_DONE")
	s.start(t, nil, "job_django.py", "2027-02-01").expectExit(t, true, "Outcome.RAN")
	s.start(t, nil, "job_django.py", date).expectExit(t, true, "Outcome.ALREADY_DONE")
	if rows := s.value(t, "SELECT count(*) FROM runs WHERE job = 'reports:django'"); rows != "2" {
		t.Errorf("the job has written %s rows", rows)
	}
}
