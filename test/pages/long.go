package main

// This file lists the Go commands of the documentation that "pages -go" does not run as printed.
// Together they take longer than CI may. "pages -long" runs them as printed.

// step is a step of .ci/run, and the part of its command that runs what a page prints.
type step struct{ name, runs string }

// wholeSteps are the commands that a step of their own runs in full.
var wholeSteps = map[string]step{
	"go test ./...":                    {"test", "run_tests . ./..."},
	"go run -C test/guard . scenarios": {"guard-scenarios", "go run -C test/guard . scenarios\n"},
}

// shortSteps are the commands that a step of their own runs with flags that shorten them.
var shortSteps = map[string]step{
	"go run ./test/load": {"load", "go run ./test/load --duration 1s"},
	"go run -C test/compat . restart --rounds 3": {
		"compat-restart", "go run -C test/compat . restart --rounds 1",
	},
	"go run ./test/jepsen-lite/sim --seeds 10000": {"sim", "go run ./test/jepsen-lite/sim --seeds"},
	"go run -C test/compat . differential --sequences 100000": {
		"compat-differential", "go run -C test/compat . differential --sequences",
	},
}

// shortened are the flags that are added to measurements, where they override the printed ones.
// $DOCS is a copy of the folder docs.
var shortened = map[string]string{
	"go test ./fsm -run xxx -bench ManyLocks -benchtime 10x":     "-bench ManyLocks/redis",
	"go test ./fsm -run xxx -bench LockCost":                     "-benchtime 1x",
	"go test ./fsm -run xxx -bench Limits -benchtime 3x":         "-bench Limits/MSET -benchtime 1x",
	"go test ./fsm -run xxx -bench RunawayScripts -benchtime 1x": "-bench RunawayScripts/upper",
	"go test ./fsm -run xxx -bench WorstCases -benchtime 20x":    "-bench WorstCases/LTRIM",
	"COORDD_TEST_FULL=1 go test ./fsm -run HeapPerLock -v":       "-short",
	"go test ./test/move -run TestFigures -figures -v":           "-short",

	"go run ./test/load --shared-connection":     "--duration 1s",
	"go run -C bench . --cases sessions":         "--sessions 100 --soak 1s",
	"go run -C bench ./earlywarning --trials 10": "--trials 1 --judge-times=false",
	"go run -C bench ./ringbench":                `--keys 65536 --rounds 1 --docs "$DOCS"`,
	"go run -C bench ./poolload balance":         "--report 100ms --workers 2",
	"go run -C bench ./poolmoves": "--partitions 16 --workers 2 --ttl 3s " +
		`--picture "$DOCS/workers.svg"`,
	"go run -C bench . --rounds 10 --duration 500ms": "--rounds 1 --duration 100ms " +
		"--clients 1 --one-lock 2 --systems coordd",

	"go run -C test/compat . kill-leader --duration 60s": "--duration 10s --client redislock",
	"go run ./test/jepsen-lite pools --duration 45s --gossip rogue": "--duration 1s " +
		"--workers 4 --partitions 64",

	"go run ./test/jepsen-lite suite matrix":     "--only '5 nodes, round 1, disorder'",
	"go run ./test/jepsen-lite mutants --runs 1": "--only local-expiry",
	"go run ./test/jepsen-lite compare --recovery --rounds 20 --docs .": "--rounds 1 " +
		`--systems coordd --docs "$DOCS/.."`,
	// Only a comparison of all systems and faults may be written into the documentation.
	"go run ./test/jepsen-lite compare --rounds 5 --docs .": "--rounds 3 " +
		"--systems coordd,redlock --faults none,pause-holder --docs ''",
}

// ownStep returns the step of .ci/run that runs a command instead of "pages -go".
func ownStep(printed string) (step, bool) {
	if s, found := wholeSteps[printed]; found {
		return s, true
	}
	s, found := shortSteps[printed]
	return s, found
}

// isLong reports whether a plain .ci/run runs only a shorter form of a command.
func isLong(printed string) bool {
	_, found := shortSteps[printed]
	return found || shortened[printed] != ""
}
