# Runs each default step and each area of .ci/run on a machine of its own. At night it runs the
# steps of the groups soak and planted instead.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      nightly:
        description: Run the long searches and the planted bugs
        type: boolean

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        shell: bash
        env:
          NIGHTLY: ${{ inputs.nightly || github.event_name == 'schedule' }}
        run: |
          if [ "$NIGHTLY" = true ]; then
            # The step kubelets needs cgroup v1, which these runners lack.
            .ci/run list | awk '$2 ~ /^(soak|planted)$/ && $1 != "kubelets" { print $1 }'
          else
            .ci/run list | awk '$2 == "default" { print $1 }'
            .ci/run areas
          fi | jq -Rrn '"steps=\([inputs] | tojson)"' >>"$GITHUB_OUTPUT"

  step:
    name: ${{ matrix.step }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 150 # .ci/run has its own limit for each step
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    # .ci/setup installs Debian's packages. Faults of disks and networks need a privileged root.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the linters, the API check and the upgrades need the released commits
      - run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update && apt-get install -y --no-install-recommends bzip2 zstd
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/go-build
            /go/pkg/mod
            /go/coordd-tools
          # An entry is never updated, so each commit saves its own and starts from the latest.
          key: ${{ matrix.step }}-${{ hashFiles('**/go.sum', '.ci/setup') }}-${{ github.sha }}
          restore-keys: ${{ matrix.step }}-${{ hashFiles('**/go.sum', '.ci/setup') }}-
      - name: Install micromamba, with which .ci/setup installs what Debian lacks
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run "$STEP"
        env:
          STEP: ${{ matrix.step }}

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - run: go test ./...
        env:
          COORDD_TEST_ALL_CASES: "1" # no other job runs the slow tests on macOS

  # This is not a step of .ci/run, because it needs the online database of vulnerabilities.
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # the newest patch release, because the standard library is checked too
          check-latest: true
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

  # A branch protection rule can require this job instead of each step.
  passed:
    if: always()
    needs: [step, macos, govulncheck]
    runs-on: ubuntu-24.04
    steps:
      - run: test "$RESULT" = "success success success"
        env:
          RESULT: ${{ needs.step.result }} ${{ needs.macos.result }} ${{ needs.govulncheck.result }}
