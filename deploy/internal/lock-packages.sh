# Builds the lock packages of sdk/ for deploy/release. This file is sourced, also by the Bash 3.2 of
# macOS.
# shellcheck shell=bash

# missing_for_LANGUAGE prints the tools that a package needs, unless they are installed.
missing_for_python() {
  python3 -c 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 15))' 2>/dev/null ||
    echo 'Python 3.15 or newer with venv'
}

missing_for_node() {
  { node -e 'process.exit(+(parseInt(process.versions.node) < 26))' && npm --version; } \
    >/dev/null 2>&1 || echo 'Node.js 26 or newer with npm'
}

missing_for_java() {
  { "${JAVA_HOME:+$JAVA_HOME/bin/}javac" --release 25 --version &&
    mvn --batch-mode --version | grep -E '^Apache Maven (3\.[1-9][0-9]|[4-9])\.'; } \
    >/dev/null 2>&1 || echo 'JDK 25 or newer with Maven 3.10 or newer'
}

# build_lock_package LANGUAGE VERSION DIST builds in a copy of the package's sources, so that
# neither the output of an earlier build nor the modes of the files get into the result.
build_lock_package() (
  umask 022
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git ls-files -z --cached --others --exclude-standard "sdk/$1" | while IFS= read -rd '' file; do
    mkdir -p "$work/${file%/*}"
    [ ! -e "$file" ] || cat "$file" >"$work/$file"
  done
  cd "$work/sdk/$1" || exit
  "build_$1" "$2" "$3"
)

# Each function names its files, and so fails if the package has another version than the program.
build_python() {
  python3 -m venv ../venv
  # The wheel records the version of setuptools.
  "${PWD%/*}/venv/bin/python" -m pip install -q --disable-pip-version-check setuptools==84.2.1
  "${PWD%/*}/venv/bin/python" -m pip wheel -q --disable-pip-version-check \
    --no-build-isolation --no-deps .
  cp "coordd-$1-py3-none-any.whl" "$2"
}

build_node() {
  npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel error
  npm run --silent build
  npm pack --ignore-scripts --silent
  cp "coordd-$1.tgz" "$2"
}

build_java() {
  mvn --batch-mode --quiet -Dmaven.test.skip package
  cp "target/coordd-$1"{,-sources,-javadoc}.jar "$2"
  cp pom.xml "$2/coordd-$1.pom"
}
