# Defines, selects and reports the steps of .ci/run. This file is sourced.
# shellcheck shell=bash

source .ci/execute.sh
source .ci/changed.sh

# A group is a list of steps: the default steps, an area, or steps that gate nothing.
declare -a steps=() areas=()
declare -A limits=() needs=() commands=() members=() group_of=() area_paths=()
current_group=default

# claim NAME fails if a step or a group has the name already.
claim() {
  [[ -v commands[$1] || -v members[$1] ]] || return 0
  echo ".ci/run: the name $1 is used twice" >&2
  return 2
}

# define NAME SECONDS NEEDS COMMAND... defines a step that is in no group.
define() {
  claim "$1"
  limits[$1]=$2
  needs[$1]=${3#-}
  commands[$1]=$(printf '%q ' "${@:4}")
}

# group NAME begins the steps of a group.
group() {
  claim "$1"
  current_group=$1 members[$1]=''
}

# step NAME SECONDS NEEDS COMMAND... adds a step to the current group.
step() {
  define "$@"
  steps+=("$1")
  members[$current_group]+=" $1" group_of[$1]=$current_group
}

# area GROUP PATH... makes a group gate a release, and any change in these files or directories.
area() {
  areas+=("$1")
  area_paths[$1]=${*:2}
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

list_steps() {
  local name
  for name in "${steps[@]}"; do
    printf '%-24s %-13s %s\n' "$name" "${group_of[$name]}" "${commands[$name]//\\,/,}"
  done
}

# list_tests prints the calls of go_test that the steps make, and runs none of them. The fields are
# separated by tabs: the step, its group, the value of COORDD_TEST_FULL, the module and the
# arguments.
# shellcheck disable=SC2317 # the steps call these functions
list_tests() (
  source .ci/checks.sh
  go_test() {
    local IFS=$'\t'
    printf '%s\t%s\t%s\t%s\n' "$step" "${group_of[$step]}" "${COORDD_TEST_FULL:-0}" "$*" >&3
  }
  go() { [ "$1" != list ] || command go "$@"; }
  local step
  local -a words
  for step in "${steps[@]}"; do
    eval "words=(${commands[$step]})"
    [[ ${words[0]} != @(full|quick) ]] || words=("${words[@]:1}")
    [[ $(declare -f "${words[0]}") == *@(go_test|conformance\ )* ]] || continue
    (eval "${commands[$step]}") 3>&1 >&2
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

# choose_named NAME... adds these steps, and those of these groups, to "chosen" of main.
choose_named() {
  local name member
  for name; do
    if [[ -z $name || -z ${members[$name]:-}${commands[$name]:-} ]]; then
      echo ".ci/run: there is no step or group $name; \".ci/run list\" prints the steps" >&2
      return 2
    fi
    for member in ${members[$name]:-$name}; do
      [[ " ${chosen[*]} " == *" $member "* ]] || chosen+=("$member")
    done
  done
}

# prepare creates the directory of this run, and sets the environment of its steps.
# shellcheck disable=SC2031,SC2089,SC2090 # the go command parses the quotes in GOFLAGS
prepare() {
  scratch=$(mktemp -d)
  trap 'stop_steps; wait; rm -rf "$scratch"' EXIT
  logs=$scratch/logs
  export COORDD_TEST_BINARIES=$scratch/binaries # see internal/testkit/localcluster/build.go
  mkdir "$logs" "$COORDD_TEST_BINARIES"
  PATH=$(go env GOPATH)/coordd-tools/bin:$PATH:/usr/sbin:/sbin
  export COORDD_TEST_ALL_CASES=1 # see internal/testkit/testsize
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
    '' | default) choose_named default; overlap=true ;;
    all) choose_named default "${areas[@]}"; overlap=true ;;
    serial) choose_named default ;;
    areas) printf '%s\n' "${areas[@]}"; return ;;
    list) list_steps; return ;;
    tests) list_tests; return ;;
    changed | changed\ *) choose_changed "${@:2}" ;;
    *) choose_named "$@" ;;
  esac
  check_prerequisites "${chosen[@]}" >&2
  prepare
  define_setup "${chosen[@]}"
  trap interrupt INT TERM HUP
  execute_lanes setup
  if $overlap; then execute_overlapped "${chosen[@]}"; else execute_lanes "${chosen[*]}"; fi

  for name in "${failed[@]}"; do explain "$name"; done
  printf '%s\n' '' "${report[@]}" "all steps took $SECONDS s, with $total_cpu s of CPU time"
  [ -z "$advice" ] || printf '\n%s\n\n' "$advice"
  ! $interrupted || echo 'the run was interrupted, so the remaining steps did not run'
  printf '%d passed, %d failed\n' $((${#report[@]} - ${#failed[@]})) "${#failed[@]}"
  ! $interrupted || return 130
  [ "${#failed[@]}" -eq 0 ]
}
