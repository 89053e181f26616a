package sdk

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var cronOutcome = regexp.MustCompile(`(?m)^(\S+Z) (ran|already-done|running-elsewhere|failed)`)

// testNodeCron makes every other commit fail. Of three instances, one thus fails, one takes the run
// over, and one skips it.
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
}
