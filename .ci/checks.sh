# The steps of .ci/run that are more than one command. This file is sourced.
# shellcheck shell=bash

# go_test MODULE ARGUMENT... runs go test, lists the skipped tests, and fails if no test ran. It
# uses no cached result, because the cache does not know about the programs that a test builds.
go_test() {
  # The timeout of go test prints the stacks, so it comes just before that of the step.
  local events status=0 timeout=$((${STEP_SECONDS:-1800} - 30))s
  events=$(mktemp)
  gotestsum --format standard-quiet --jsonfile "$events" --raw-command -- \
    go test -C "$1" -json -count=1 -timeout "$timeout" "${@:2}" || status=$?
  if [ "$status" -eq 0 ] && ! grep -q '"Action":"pass".*"Test":' "$events"; then
    echo 'FAIL: no test ran'
    status=1
  fi
  rm "$events"
  return "$status"
}

# all_modules prints the directory of every module.
all_modules() { git ls-files go.mod '*/go.mod' | xargs -n1 dirname; }

# only NAME... prints a pattern for -run that selects exactly these tests. A test in internal/tidy
# checks that each of them exists.
only() {
  local IFS='|'
  echo "^($*)\$"
}

# part_of FILE prints the part to which a file with the tag integration belongs. The tests of the
# part core are default steps, so they must have no upper limit on a time except against a hang.
part_of() {
  case ${1#./} in
    fsm/* | client/each_step_* | internal/lua/* | internal/tidy/* | test/stored/*) echo core ;;
    raftnode/datadir/* | raftnode/store/* | cmd/coordd/internal/move/mover/*) echo core ;;
    cmd/coordd/failpoints_* | cmd/coordd/*_disk_*) echo core ;;
    test/move/*) echo move ;;
    internal/ci/* | internal/testkit/* | internal/freeport/*) echo tools ;;
    test/jepsen-lite/* | test/load/* | test/rules/*) echo tools ;;
    *) echo product ;;
  esac
}

# integration_tests PART FLAG... runs the tests that the build tag adds to one part of the root
# module, without repeating the others.
integration_tests() {
  local format='{{range .TestGoFiles}}./{{$.ImportPath}}/{{println .}}{{end}}' file
  format+='{{range .XTestGoFiles}}./{{$.ImportPath}}/{{println .}}{{end}}'
  local -a files=() packages names
  while read -r file; do
    [ "$(part_of "$file")" != "$1" ] || files+=("$file")
  done < <(comm -13 <(go list -f "$format" ./... | sort) \
    <(go list -tags integration -f "$format" ./... | sort) | sed 's|github.com/coordd/coordd/||')
  mapfile -t packages < <(dirname "${files[@]}" | sort -u)
  mapfile -t names < <(sed -nE 's/^func ((Test|Fuzz|Example)\w*)\(.*/\1/p' "${files[@]}")
  full go_test . -vet=off -tags integration -run "$(only "${names[@]}")" "${@:2}" "${packages[@]}"
}

# exclusion_tests runs the tests of the part product that alone notice certain ways to get two
# holders, and that load cannot fail.
exclusion_tests() {
  go_test . -vet=off -tags integration ./raftnode ./cmd/coordd/internal/underlock -run "$(only \
    TestS34_RolledBackNodeDoesNotVote TestNodeOnCopiedDirectoryStops \
    TestS31_KeeperIsKilled TestS31_FrontIsKilled)"
}

# clients_tests runs the cases of the conformance suite in which the command, each client and a
# Redis library meet a rival, and those that keep a holder from outlasting its lock. With this
# slack, a case fails by a delay only if something hangs.
clients_tests() {
  conformance -slack 15s -parallel 8 -run "$(only \
    TestExclusiveLock TestRivalWithRedisLibrary TestRivalWithTheCommand TestRivalWithTheGoClient \
    TestOnceMarksAreSharedBetweenInterfaces TestOnceMarksAreSharedWithGo TestAllClientsShareAPool \
    TestDeadlineCountsFromTheRequest TestDeadlineIgnoresTheGrant TestMaxHoldCountsFromTheRequest \
    TestForcedUnlock TestNodeOfAnotherCluster TestTokenKeeps64Bits \
    TestPartitionIsReleasedAfterItsFunction TestCutOffWorkerStopsAtItsDeadlineAndJoinsAgain)"
}

# postgresql_tests tests the guards on PostgreSQL and SQLite. It leaves out the tests that need the
# other servers, and those that a pause of a second would fail, because of their idle timeouts.
postgresql_tests() {
  local short_timeouts='Gate|GoGuardEndsIdleHolder|NoTimeout'
  go_test test/guard ./databases -servers postgresql \
    -skip "RefusalTable|PagesDatabaseCode|$short_timeouts"
}

# race_tests PATTERN FLAG... runs the short tests of the packages that match. It leaves out those
# that are slow because of their size rather than their concurrency, and those that count the state
# machine's allocations, to which the detector adds its own.
# shellcheck disable=SC2030 # each step has its own shell
race_tests() {
  local large='^Test(Collections.*AtTheLimit|ManyReadersEndTogether|DeadlocksAreThose.*|PoolLimits'
  large+='|PeakKeepsUsefulWorkAndEnds|SlowClusterIsNotTakenForOverloaded'
  large+='|S11_Every.*|I[0-9]+_.*|PipelinesWithLargeAnswers.*|FollowerCatchesUpOverSlowLink'
  large+='|AllocationsPerCycleOfGoClient|ProfileAllocations)$'
  local -a packages flags=(-race -vet=off -short -skip "$large" "${@:2}")
  export CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 # by default, each process sleeps a second at exit
  mapfile -t packages < <(go list ./... | grep -E "$1" | grep -v 'internal/tidy$')
  go_test . "${flags[@]}" "${packages[@]}"
}

# check_format checks the working tree, which may have new files and lack deleted ones.
check_format() {
  local unformatted file
  unformatted=$(git ls-files -z --cached --others --exclude-standard '*.go' |
    while IFS= read -rd '' file; do [ ! -e "$file" ] || printf '%s\0' "$file"; done |
    xargs -0 gofmt -l)
  [ -z "$unformatted" ] || { printf 'not formatted:\n%s\n' "$unformatted"; return 1; }
}

# lint_module MODULE ARGUMENT... runs golangci-lint in a module.
lint_module() {
  # Cached issues carry the paths of the checkout that found them, and new-from-rev drops the issues
  # with another checkout's paths. So each path has its own cache, which outlives its checkout.
  local cache
  cache=$(go env GOPATH)/coordd-tools/lint-cache/$(pwd -P | git hash-object --stdin)
  echo "module $1"
  (cd "$1" && GOLANGCI_LINT_CACHE=$cache golangci-lint run "${@:2}")
}

# lint_modules FLAG... lints every module. The flags apply to the modules that no default step
# builds, in which type checking would spend minutes on dependencies.
lint_modules() {
  local module status=0
  for module in $(all_modules); do
    case $module in
      .) lint_module . --disable govet || status=$? ;; # the step vet covers this module
      test/compat) lint_module "$module" || status=$? ;;
      *) lint_module "$module" "$@" || status=$? ;;
    esac
  done
  return "$status"
}

# lint_python checks the files that users copy into their projects.
lint_python() {
  local tools
  tools=$(go env GOPATH)/coordd-tools/python-lint
  [ "$("$tools/bin/python" -V 2>&1)" = "$(python3 -V)" ] || python3 -m venv --clear "$tools"
  "$tools/bin/pip" install -q --disable-pip-version-check ruff==0.17.9 mypy==2.5.0
  "$tools/bin/ruff" check --no-cache examples/{python-lock,services,setups,withdraw,lock-workers}
  "$tools/bin/ruff" format --no-cache --diff examples/{python-lock,services/python}
  "$tools/bin/mypy" --strict --python-version 3.15 --cache-dir /dev/null examples/python-lock
}

readonly suite_workers=test/compat/internal/conformance/workers
readonly rehearsal_programs=test/compat/internal/rehearsal/testdata/packages

# check_node_package also lints the examples and the suite's worker, because it has installed the
# linter.
check_node_package() {
  sdk/node/check
  sdk/node/node_modules/.bin/eslint --config sdk/node/eslint.config.mjs --max-warnings 0 \
    examples/{services,setups,withdraw,lock-workers} "$suite_workers/node" "$rehearsal_programs"
  sdk/node/node_modules/.bin/prettier --config sdk/node/.prettierrc --check "$suite_workers/node" \
    examples/services/nodejs
}

# check_java_package also lints the suite's worker and the samples for services, in a project with
# the package's settings.
check_java_package() {
  local project
  sdk/java/check
  project=$(mktemp -d)
  mkdir -p "$project/src/main"
  cp sdk/java/pom.xml "$project"
  cp -r "$suite_workers/java" "$project/src/main"
  cp "$rehearsal_programs/App.java" examples/services/java/*.java "$project/src/main/java"
  cp -r test/guard/sdk/testdata "$project/src/main/java"
  # These are programs of single files, which need no package.
  mvn --batch-mode --quiet --file "$project" checkstyle:check \
    -Dcheckstyle.violation.ignore=PackageDeclaration
  rm -r "$project"
}

check_python_package() {
  local ruff
  local -a workers=(--no-cache --config sdk/python/pyproject.toml "$suite_workers/python"
    "$rehearsal_programs")
  ruff=$(go env GOPATH)/coordd-tools/sdk-python/bin/ruff
  sdk/python/check
  "$ruff" check "${workers[@]}"
  "$ruff" format --diff "${workers[@]}"
  PYTHONPATH=sdk/python/src "$(go env GOPATH)/coordd-tools/sdk-python/bin/python" -B \
    sdk/python/tests/list_names.py | sdk/check-names python
}

# lint_template checks the template against the schemas that come with cfn-lint. It does not
# contact AWS.
lint_template() {
  local tools
  tools=$(go env GOPATH)/coordd-tools/cfn-lint
  [ "$("$tools/bin/python" -V 2>&1)" = "$(python3 -V)" ] || python3 -m venv --clear "$tools"
  "$tools/bin/pip" install -q --disable-pip-version-check cfn-lint==1.65.0
  "$tools/bin/cfn-lint" --include-checks I --template deploy/aws/ecs-fargate.yaml
}

check_modules() {
  local module
  go mod verify
  for module in $(all_modules); do
    go -C "$module" mod tidy -diff || { echo "run go mod tidy in $module"; return 1; }
  done
}

check_api() {
  go_test test/api ./...
  go run -C test/api .
}

# test_guards leaves out the recipes and the lock packages, which have steps of their own.
test_guards() {
  local -a packages
  mapfile -t packages < <(go list -C test/guard ./... | grep -vE '/(recipes|sdk)$')
  go_test test/guard "${packages[@]}"
}

# platform_cases CASES FLAG... runs as many cases at once as there are cores.
platform_cases() { go_test . -vet=off -tags integration ./test/jepsen-lite/platform -cases "$@"; }

test_console() {
  npm --prefix test/console ci --no-audit --no-fund
  npm --prefix test/console test
}

# measure_ring prints the results, and leaves the pages in the checkout as they are.
measure_ring() {
  local pages
  pages=$(mktemp -d)
  cp bench/RESULTS.md "$pages"
  go run -C bench ./ringbench --docs "$pages"
  rm -r "$pages"
}

lint_shell() { shellcheck --external-sources --check-sourced deploy/install .ci/{run,setup,fuzz}; }
check_workflow() { actionlint .github/workflows/*.yml; }

conformance() { go_test test/compat -vet=off -tags integration ./internal/conformance "$@"; }
compat() { go run -C test/compat . "$@"; }
guard() { go run -C test/guard . "$@"; }
harness() { go run ./test/jepsen-lite "$@"; }

# harness_with_disks hides the file systems of the disk faults from other processes. Otherwise a new
# mount namespace anywhere on the machine would keep them alive, and a power loss would never end.
harness_with_disks() { unshare --mount go run ./test/jepsen-lite "$@"; }

# full COMMAND... runs tests with their full counts; see internal/testkit/testsize.
full() { COORDD_TEST_FULL=1 "$@"; }

# quick COMMAND... runs only the tests of a plain "go test".
quick() { COORDD_TEST_ALL_CASES=0 "$@"; }

# swarm_test runs the swarm test of the state machine under the race detector.
swarm_test() { CGO_ENABLED=1 go_test . -race -vet=off -run '^TestSwarm$' ./fsm "$@"; }
