# Chooses the steps of ".ci/run changed". This file is sourced.
# shellcheck shell=bash

# areas_for FILE... prints the areas that the files call for, each after a space.
areas_for() {
  local area path files
  files=$(printf '\n%s/' "$@")
  for area in "${areas[@]}"; do
    for path in ${area_paths[$area]}; do
      [[ $files == *$'\n'"$path"/* ]] || continue
      printf ' %s' "$area"
      break
    done
  done
}

# changed_files BASE prints the files that differ from the common ancestor of BASE and HEAD, whether
# or not they are committed or tracked.
changed_files() {
  local ancestor
  if ! ancestor=$(git merge-base -- "$1" HEAD); then
    echo ".ci/run: cannot compare with $1; name a commit, as in \".ci/run changed HEAD\"" >&2
    return 2
  fi
  git -c core.quotePath=false diff --name-only --no-renames "$ancestor" --
  git -c core.quotePath=false ls-files --others --exclude-standard
}

# choose NAME SECONDS NEEDS COMMAND... defines a step, and adds it to "chosen" of main.
choose() {
  define "$@"
  chosen+=("$1")
}

# choose_changed [BASE] sets "chosen" and "advice" of main.
choose_changed() {
  [ $# -le 1 ] || { echo 'usage: .ci/run changed [BASE]' >&2; return 2; }
  local base=${1:-main} listed file kind module packages suffix called language
  local -a files pages=()
  listed=$(changed_files "$base")
  if [ -z "$listed" ]; then
    advice="No file differs from $base."
    return
  fi
  mapfile -t files <<<"$listed"
  chosen=(format)
  listed=$(go run ./internal/ci/affected <<<"$listed")
  # shellcheck disable=SC2086 # the packages are words
  while read -r kind module packages; do
    suffix=changed
    [ "$module" = . ] || suffix+=-${module//\//-}
    case $kind in
      lint) choose "linters-$suffix" 1800 linter,history lint_module "$module" $packages ;;
      test) choose "test-$suffix" 1800 - go_test "$module" -vet=off $packages ;;
      integration)
        choose "integration-$suffix" 1800 "${needs[integration-product]}" \
          go_test "$module" -vet=off -tags integration $packages
        ;;
    esac
  done <<<"$listed"
  for file in "${files[@]}"; do
    case $file in
      *go.mod | *go.sum) [ "${chosen[-1]}" = modules ] || chosen+=(modules) ;;
      *.md) [ ! -f "$file" ] || pages+=("$file") ;;
    esac
  done
  for language in python node java; do
    for file in "${files[@]}"; do
      [[ $file == sdk/check-names || $file == sdk/$language/* ]] || continue
      chosen+=("sdk-$language")
      break
    done
  done
  if [ "${#pages[@]}" -gt 0 ]; then
    choose pages-changed 900 "${needs[pages]}" go run ./test/pages -optional "${pages[@]}"
  fi
  called=$(areas_for "${files[@]}")
  advice='This change calls for no area.'
  [ -z "$called" ] || advice="This change calls for these areas:"$'\n'"  .ci/run$called"
}
