package sdk

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var cronOutcome = regexp.MustCompile(`(?m)^(\S+Z) (ran|already-done|running-elsewhere|failed)`)

// testNodeCron makes every other commit fail. Of three instances, one thus fails, one takes the run
// over, and one skips it. It then tests instances that are not on time.
func (s sample) testNodeCron(t *testing.T) {
	t.Parallel()
	_, err := s.database.Exec(`
		CREATE SEQUENCE cron_commits;
		CREATE FUNCTION fail_cron() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF nextval('cron_commits') % 2 = 1 THEN RAISE 'the commit fails'; END IF;
			RETURN NULL;
		END $$;
		CREATE CONSTRAINT TRIGGER fail_cron AFTER INSERT ON runs INITIALLY DEFERRED FOR EACH ROW
		WHEN (NEW.job = 'reports:node-cron') EXECUTE FUNCTION fail_cron()`)
	check(t, err)
	var instances []*instance
	for range 3 {
		instances = append(instances, s.start(t, nil, "*/2 * * * * *"))
	}
	await(t, "three runs that were taken over", func() bool {
		outcomes := map[string][]string{}
		for _, i := range instances {
			for _, match := range cronOutcome.FindAllStringSubmatch(i.output(), -1) {
				outcomes[match[1]] = append(outcomes[match[1]], match[2])
			}
		}
		takenOver := 0
		for tick, some := range outcomes {
			slices.Sort(some)
			all := strings.Join(some, " ")
			if strings.Contains(all, "ran ran") || strings.Contains(all, "elsewhere") {
				t.Fatalf("the calls for %s gave: %s", tick, all)
			}
			if all == "already-done failed ran" {
				takenOver++
			}
		}
		return takenOver >= 3
	})
	if s.value(t, "SELECT count(*) >= 3 FROM runs WHERE job = 'reports:node-cron'") != "true" {
		t.Error("a run has succeeded without its row")
	}
	for _, i := range instances {
		i.Stop(sampleTimeout)
	}
	_, err = s.database.Exec("DROP TRIGGER fail_cron ON runs")
	check(t, err)
	s.testNodeTicks(t)
}

// shiftClock is a module that adds a number of milliseconds to the wall clock of Node.js.
const shiftClock = `data:text/javascript,const D = Date, now = () => D.now() + %d;
	globalThis.Date = class extends D {
		constructor(...a) { if (a.length) super(...a); else super(now()); }
		static now = now;
	};`

// testNodeTicks runs an instance that is slightly early, one that is late by more than a step and
// restarts, and calls by hand. No tick may run twice.
func (s sample) testNodeTicks(t *testing.T) {
	start := func(shift time.Duration) *instance {
		preload := fmt.Sprintf(shiftClock, shift.Milliseconds())
		shifted := sample{s.deployment, s.dir, []string{"node", "--import", preload, "job.js"}}
		return shifted.start(t, nil, "*/2 * * * * *")
	}
	ticks := func(i *instance, outcome string) (found []string) {
		for _, match := range cronOutcome.FindAllStringSubmatch(i.output(), -1) {
			if match[2] == outcome {
				found = append(found, match[1])
			}
		}
		return found
	}
	early := start(300 * time.Millisecond)
	all := []*instance{early}
	for range 2 {
		late := start(-2500 * time.Millisecond)
		all = append(all, late)
		await(t, "two runs of the early instance that the late one skips", func() bool {
			ran := ticks(early, "ran")
			isOther := func(tick string) bool { return !slices.Contains(ran, tick) }
			return len(slices.DeleteFunc(ticks(late, "already-done"), isOther)) >= 2
		})
		late.Stop(sampleTimeout)
	}

	byHand := func(tick, want string) {
		s.start(t, nil, "--run", tick).expectExit(t, true, want)
	}
	byHand(ticks(early, "ran")[0], "already-done")
	byHand("2020-01-31T03:00:00Z", "Z ran")
	byHand("2020-01-31T04:00:00+01:00", "already-done")
	s.start(t, nil, "--run", "yesterday").expectExit(t, false, "Invalid time")
	before := len(ticks(early, "ran"))
	await(t, "a scheduled run after those by hand", func() bool {
		return len(ticks(early, "ran")) > before
	})
	early.Stop(sampleTimeout)

	var ran []string
	for _, i := range all {
		ran = append(ran, ticks(i, "ran")...)
	}
	if slices.Sort(ran); len(slices.Compact(slices.Clone(ran))) != len(ran) {
		t.Errorf("a tick has run twice: %v", ran)
	}
}
