package main

// This file lists the Go commands of the documentation that "pages -go" does not run as printed.

// step is a step of .ci/run, and the part of its command that runs what a page prints.
type step struct{ name, runs string }

// ownSteps are the commands that have a step of their own, some with flags that shorten them.
var ownSteps = map[string]step{
	"go test ./...":                    {"test", "run_tests . ./..."},
	"go run -C test/guard . scenarios": {"guard-scenarios", "go run -C test/guard . scenarios\n"},
	"go run ./test/load":               {"load", "go run ./test/load --duration 1s"},
	"go run -C test/compat . restart --rounds 3": {
		"compat-restart", "go run -C test/compat . restart --rounds 1",
	},
	"go run ./test/jepsen-lite/sim --seeds 10000": {"sim", "go run ./test/jepsen-lite/sim --seeds"},
	"go run -C test/compat . differential --sequences 100000": {
		"compat-differential", "go run -C test/compat . differential --sequences",
	},
}

// shortened are the flags that are added to measurements, where they override the printed ones.
// $DOCS is a copy of the documentation.
var shortened = map[string]string{
	"go test ./fsm -run xxx -bench ManyLocks -benchtime 10x":     "-bench ManyLocks/redis",
	"go test ./fsm -run xxx -bench LockCost":                     "-benchtime 1x",
	"go test ./fsm -run xxx -bench Limits -benchtime 3x":         "-bench Limits/MSET -benchtime 1x",
	"go test ./fsm -run xxx -bench RunawayScripts -benchtime 1x": "-bench RunawayScripts/upper",
	"go test ./fsm -run xxx -bench WorstCases -benchtime 20x":    "-bench WorstCases/LTRIM",
	"COORDD_TEST_FULL=1 go test ./fsm -run HeapPerLock -v":       "-short",
	"go test ./test/move -run TestFigures -figures -v":           "-short",

	"go run ./test/load --shared-connection": "--duration 1s",
	"go run -C bench . --cases sessions":     "--sessions 100 --soak 1s",
	"go run -C bench ./ringbench":            `--keys 65536 --rounds 1 --docs "$DOCS"`,
	"go run -C bench ./poolload balance":     "--report 100ms --workers 2",
	"go run -C bench ./poolmoves": "--partitions 16 --workers 2 --ttl 3s " +
		`--picture "$DOCS/workers.svg"`,
	"go run -C bench . --rounds 10 --duration 500ms": "--rounds 1 --duration 100ms " +
		"--clients 1 --one-lock 2 --systems coordd",
}

const (
	tooLong  = "its shortest form takes a minute or more"
	byChance = "a short run may fail by chance, or on a busy machine"
)

// flagsOnly are the commands that CI does not run, with the reason. They are built and called with
// -h after the printed flags, which fails if one of those is unknown or invalid.
var flagsOnly = map[string]string{
	"go run ./test/jepsen-lite compare --recovery --rounds 20 --docs .": tooLong,
	"go run ./test/jepsen-lite compare --rounds 5 --docs .":             tooLong,
	"go run ./test/jepsen-lite suite matrix":                            tooLong,
	"go run ./test/jepsen-lite mutants --runs 1":                        tooLong,
	"go run -C bench ./poolload warmup":                                 tooLong,
	"go run ./test/jepsen-lite pools --duration 45s --gossip rogue":     byChance,
	"go run -C test/compat . kill-leader --duration 60s":                byChance,
	"go run -C test/guard . crash --duration 60s":                       byChance,
	"go run -C bench ./earlywarning --trials 10":                        byChance,
}
