# The steps of .ci/run that are more than one command. This file is sourced.
# shellcheck shell=bash

# go_test MODULE ARGUMENT... runs go test, lists the skipped tests, and fails if no test ran.
go_test() {
  local events status=0
  events=$(mktemp)
  gotestsum --format standard-quiet --jsonfile "$events" --raw-command -- \
    go test -C "$1" -json -timeout 30m "${@:2}" || status=$?
  if [ "$status" -eq 0 ] && ! grep -q '"Action":"pass".*"Test":' "$events"; then
    echo 'FAIL: no test ran'
    status=1
  fi
  rm "$events"
  return "$status"
}

# all_modules prints the directory of every module.
all_modules() { git ls-files go.mod '*/go.mod' | xargs -n1 dirname; }

# integration_tests runs the tests that the build tag adds, without repeating the others.
integration_tests() {
  local format='{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' names
  format+='{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}'
  local -a files packages
  mapfile -t files < <(comm -13 <(go list -f "$format" ./... | sort) \
    <(go list -tags integration -f "$format" ./... | sort))
  mapfile -t packages < <(dirname "${files[@]}" | sort -u)
  names=$(sed -nE 's/^func ((Test|Fuzz|Example)\w*)\(.*/\1/p' "${files[@]}" | paste -sd '|')
  COORDD_TEST_FULL=1 go_test . -count=1 -tags integration -run "^($names)\$" "${packages[@]}"
}

# race_tests PATTERN FLAG... runs the short tests of raftnode and of the packages that match. It
# leaves out those that are slow because of their size rather than their concurrency.
#
# The tests of raftnode run on one thread. The timers of a synctest bubble share one context of the
# race detector, which crashes when two threads use it (golang/go#78156), and a cluster has many
# timers. The detector compares accesses by their synchronization, so it still finds races.
race_tests() {
  local large='^Test(Collections.*AtTheLimit|ManyReadersEndTogether|DeadlocksAreThose.*|PoolLimits'
  large+='|S11_Every.*|I[0-9]+_.*|PipelinesWithLargeAnswers.*|FollowerCatchesUpOverSlowLink)$'
  local -a packages flags=(-race -vet=off -short -skip "$large" "${@:2}")
  local status=0
  export CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 # by default, each process sleeps a second at exit
  mapfile -t packages < <(go list ./... | grep -vE '/(internal/tidy|raftnode)$' | grep -E "$1")
  go_test . "${flags[@]}" "${packages[@]}" || status=$?
  go_test . "${flags[@]}" -cpu 1 ./raftnode || status=$?
  return "$status"
}

check_format() {
  local unformatted
  unformatted=$(git ls-files '*.go' | xargs gofmt -l)
  [ -z "$unformatted" ] || { printf 'not formatted:\n%s\n' "$unformatted"; return 1; }
}

# lint_modules FLAG... runs golangci-lint in every module. The flags apply to the modules that no
# default step builds, in which type checking would spend minutes on dependencies.
lint_modules() {
  local module status=0
  # Cached issues carry the paths of the checkout that found them, and new-from-rev drops the issues
  # with another checkout's paths. So each checkout has its own cache.
  GOLANGCI_LINT_CACHE=$(git rev-parse --absolute-git-dir)/golangci-lint-cache
  export GOLANGCI_LINT_CACHE
  for module in $(all_modules); do
    echo "module $module"
    case $module in
      . | test/compat) (cd "$module" && golangci-lint run) || status=$? ;;
      *) (cd "$module" && golangci-lint run "$@") || status=$? ;;
    esac
  done
  return "$status"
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

# test_guards leaves out the recipes, which have a step of their own.
test_guards() {
  local -a packages
  mapfile -t packages < <(go list -C test/guard ./... | grep -v '/recipes$')
  go_test test/guard "${packages[@]}"
}

test_console() {
  npm --prefix test/console ci --no-audit --no-fund
  npm --prefix test/console test
}

compat() { go run -C test/compat . "$@"; }
guard() { go run -C test/guard . "$@"; }
harness() { go run ./test/jepsen-lite "$@"; }

# full COMMAND... runs tests with their full counts; see internal/testkit/testsize.
full() { COORDD_TEST_FULL=1 "$@"; }

# swarm_test runs the swarm test of the state machine under the race detector.
swarm_test() { CGO_ENABLED=1 go_test . -race -vet=off -run '^TestSwarm$' ./fsm "$@"; }
