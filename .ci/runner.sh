# Defines, selects and reports the steps of .ci/run. This file is sourced.
# shellcheck shell=bash

source .ci/execute.sh
source .ci/changed.sh

declare -a steps=() default_steps=()
declare -A limits=() needs=() commands=()

# define NAME SECONDS NEEDS COMMAND... defines a step that is in no list.
define() {
  limits[$1]=$2
  needs[$1]=${3#-}
  commands[$1]=$(printf '%q ' "${@:4}")
}

# campaign NAME SECONDS NEEDS COMMAND... defines a step that runs when it or "all" is named.
campaign() {
  define "$@"
  steps+=("$1")
}

# measurement NAME SECONDS NEEDS COMMAND... defines a campaign that only prints figures. Every other
# campaign must be named by a calls_for, which a test in internal/tidy checks.
measurement() { campaign "$@"; }

# run NAME SECONDS NEEDS COMMAND... defines a step that also runs by default.
run() {
  campaign "$@"
  default_steps+=("$1")
}

# explain NAME repeats the part of a failed step's output that is likely to show the cause.
explain() {
  local pattern='(---|===) FAIL|^FAIL|FAILED|DATA RACE|^panic:|VIOLATION|^problem:'
  pattern+='|^[a-z-]+ +(invalid|unknown) |: (invalid|unknown) in '
  printf '\n==> %s failed:\n' "$1"
  grep -anE -A 8 -- "$pattern" "$logs/$1" | tail -n 80 || true
  printf '\nThe end of its output:\n'
  tail -n 25 "$logs/$1"
}

kind_of() {
  if [[ " ${default_steps[*]} " == *" $1 "* ]]; then echo default; else echo campaign; fi
}

list_steps() {
  local name
  for name in "${steps[@]}"; do
    printf '%-24s %-9s %s\n' "$name" "$(kind_of "$name")" "${commands[$name]//\\,/,}"
  done
}

# list_tests prints the calls of go_test that the steps make, and runs none of them. The fields are
# separated by tabs: the step, its kind, the value of COORDD_TEST_FULL, the module and the
# arguments.
list_tests() (
  source .ci/checks.sh
  go_test() {
    local kind
    kind=$(kind_of "$step")
    local IFS=$'\t'
    printf '%s\t%s\t%s\t%s\n' "$step" "$kind" "${COORDD_TEST_FULL:-0}" "$*" >&3
  }
  go() { [ "$1" != list ] || command go "$@"; }
  local step
  local -a words
  for step in "${steps[@]}"; do
    eval "words=(${commands[$step]})"
    [ "${words[0]}" != full ] || words=("${words[@]:1}")
    if [[ $(declare -f "${words[0]}") == *go_test* ]]; then (eval "${commands[$step]}") 3>&1 >&2; fi
  done
)

has_root() { [ "$(id -u)" -eq 0 ]; }

has_history() {
  local commit
  for commit in $(grep -oE '"[0-9a-f]{7,40}"' internal/testkit/releases/releases.go | xargs); do
    git cat-file -e "$commit^{commit}" 2>/dev/null || return 1
  done
}

# check_prerequisites NAME... fails if a step needs something that .ci/setup cannot install.
check_prerequisites() {
  local need name blocked
  local -a possible=("$@") remaining
  local -A remedy=([history]='the released commits ("git fetch --unshallow")' [root]=root)
  for need in history root; do
    if "has_$need"; then continue; fi
    blocked='' remaining=()
    for name; do [[ ,${needs[$name]}, != *,$need,* ]] || blocked+=" $name"; done
    for name in "${possible[@]}"; do [[ "$blocked " == *" $name "* ]] || remaining+=("$name"); done
    possible=("${remaining[@]}")
    [ -z "$blocked" ] || echo ".ci/run: these steps need ${remedy[$need]}:$blocked"
  done
  [ "${#possible[@]}" -lt $# ] || return 0
  [ "${#possible[@]}" -eq 0 ] || printf 'The others can run:\n  .ci/run %s\n' "${possible[*]}"
  return 2
}

# require_steps NAME... fails unless each name is that of a step.
require_steps() {
  local name
  for name; do
    if [ -z "$name" ] || [ -z "${commands[$name]:-}" ]; then
      echo ".ci/run: there is no step $name; \".ci/run list\" prints the steps" >&2
      return 2
    fi
  done
}

# prepare creates the directory of this run, and sets the environment of its steps.
prepare() {
  scratch=$(mktemp -d)
  trap 'stop_steps; wait; rm -rf "$scratch"' EXIT
  logs=$scratch/logs
  export COORDD_TEST_BINARIES=$scratch/binaries # see internal/testkit/localcluster/build.go
  mkdir "$logs" "$COORDD_TEST_BINARIES"
  PATH=$(go env GOPATH)/coordd-tools/bin:$PATH:/usr/sbin:/sbin
  export COORDD_TEST_ALL_CASES=1 # see internal/testkit/testsize/sample.go
  export PIP_COMPILE=0 # compiling everything that pip installs would take a minute
  # With -trimpath, the build cache serves every checkout, also those of released commits. The
  # released programs are built without cgo, and so is everything here except the race detector.
  # No step uses a debugger, and stack traces need no DWARF.
  GOFLAGS="$(go env GOFLAGS) -trimpath -gcflags=all=-dwarf=false"
  # The compiler and the linker spend less time collecting garbage. The tests keep the default.
  GOFLAGS+=" '-toolexec=env GOGC=400'"
  export GOFLAGS CGO_ENABLED=0
  go version
  go build -o "$scratch/supervise" ./internal/ci/supervise
}

# define_setup NAME... defines the step that installs what these steps need.
define_setup() {
  local name needed=gotestsum
  for name; do needed+=" ${needs[$name]//,/ }"; done
  # shellcheck disable=SC2046 # the names are words
  define setup 1800 - .ci/setup $(xargs -n1 <<<"$needed" | sort -u)
}

main() {
  local name overlap=false advice=''
  local -a chosen=()
  case $* in
    '') chosen=("${default_steps[@]}") overlap=true ;;
    all) chosen=("${steps[@]}") overlap=true ;;
    serial) chosen=("${default_steps[@]}") ;;
    list) list_steps; return ;;
    tests) list_tests; return ;;
    changed | changed\ *) choose_changed "${@:2}" ;;
    *)
      chosen=("$@")
      require_steps "${chosen[@]}"
      ;;
  esac
  check_prerequisites "${chosen[@]}" >&2
  prepare
  define_setup "${chosen[@]}"
  trap interrupt INT TERM HUP
  execute_lanes false setup
  if $overlap; then execute_overlapped "${chosen[@]}"; else execute_lanes false "${chosen[*]}"; fi

  for name in "${failed[@]}"; do explain "$name"; done
  printf '%s\n' '' "${report[@]}" "all steps took $SECONDS s, with $total_cpu s of CPU time"
  [ -z "$advice" ] || printf '\n%s\n\n' "$advice"
  ! $interrupted || echo 'the run was interrupted, so the remaining steps did not run'
  printf '%d passed, %d failed\n' $((${#report[@]} - ${#failed[@]})) "${#failed[@]}"
  ! $interrupted || return 130
  [ "${#failed[@]}" -eq 0 ]
}
