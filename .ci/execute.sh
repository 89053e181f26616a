# Runs the steps of .ci/run, alone or at the same time. This file is sourced.
# shellcheck shell=bash

declare -a failed=() report=() overlaps=()
declare -A overlap_of=() pids=() started=()
interrupted=false total_cpu=0

# overlap LANE... lets steps run at the same time. A lane is a list of default steps, which run in
# that order. The lanes start together when the first of their steps is due, and the next step waits
# for all of them.
overlap() {
  local lane name
  for lane; do
    for name in $lane; do
      if [ "${group_of[$name]:-}" != default ] || [ -n "${overlap_of[$name]:-}" ]; then
        echo ".ci/run: $name must be a default step, and in only one lane" >&2
        return 2
      fi
      overlap_of[$name]=${#overlaps[@]}
    done
  done
  overlaps+=("$(printf '%s\n' "${@//$'\n'/ }")")
}

# execute_overlapped NAME... runs steps in order, except for the lanes of "overlap".
execute_overlapped() {
  local name index
  local -a lanes
  local -A begun=()
  for name; do
    index=${overlap_of[$name]:-}
    if [ -z "$index" ]; then
      execute_lanes "$name"
    elif [ -z "${begun[$index]:-}" ]; then
      begun[$index]=1
      mapfile -t lanes <<<"${overlaps[index]}"
      execute_lanes "${lanes[@]}"
    fi
  done
}

# execute_lanes LANE... runs lanes at the same time. The output of a single lane is printed at once.
# With several, that of each step is printed in one piece when it ends.
execute_lanes() {
  local quiet=false lane name rest
  local -a waiting=("$@") current=()
  [ "${#waiting[@]}" -eq 1 ] || quiet=true
  while true; do
    for lane in "${!waiting[@]}"; do
      name=${current[lane]:-}
      if [ -n "$name" ]; then
        if kill -0 "${pids[$name]}" 2>/dev/null; then continue; fi
        finish_step "$name" "$quiet"
        unset 'current[lane]'
      fi
      read -r name rest <<<"${waiting[lane]}"
      if [ -z "$name" ] || $interrupted; then continue; fi
      start_step "$name" "$quiet"
      current[lane]=$name waiting[lane]=$rest
    done
    [ "${#current[@]}" -gt 0 ] || return 0
    ! $interrupted || stop_steps # also one that started just after the signal
    sleep 0.2 || true            # Ctrl-C ends it too
  done
}

# start_step NAME QUIET starts a step in the background.
start_step() {
  local name=$1
  local -a prefix=("$scratch/supervise" -limit "${limits[$name]}s" -log "$logs/$name"
    -cpu "$logs/$name.cpu" -quiet="$2")
  [ "$name" != setup ] || prefix+=(-terminal) # sudo may ask for a password
  if $2; then printf '\n--> %s has started\n' "$name"; else print_command "$name"; fi
  : >"$logs/$name"
  started[$name]=$SECONDS
  STEP_SECONDS=${limits[$name]} \
    "${prefix[@]}" bash -euo pipefail -c "source .ci/checks.sh; ${commands[$name]}" </dev/null &
  pids[$name]=$!
}

print_command() { printf '\n==> %s: %s\n' "$1" "${commands[$1]//\\,/,}"; }

# finish_step NAME QUIET records the result of a step that has ended.
finish_step() {
  local name=$1 result=passed took=$((SECONDS - ${started[$1]})) cpu=0
  wait "${pids[$name]}" || { result=FAILED; failed+=("$name"); }
  unset 'pids[$name]'
  [ ! -s "$logs/$name.cpu" ] || read -r cpu <"$logs/$name.cpu"
  total_cpu=$((total_cpu + cpu))
  if $2; then
    print_command "$name"
    cat "$logs/$name"
  fi
  printf '<== %s: %s in %d s, with %d s of CPU time\n' "$name" "$result" "$took" "$cpu"
  report+=("$(printf '%-24s %s %5d s %5d s CPU' "$name" "$result" "$took" "$cpu")")
}

# stop_steps asks the running steps to end. Repeating it is harmless.
stop_steps() { [ "${#pids[@]}" -eq 0 ] || kill -TERM "${pids[@]}" 2>/dev/null || true; }

interrupt() { interrupted=true; }
