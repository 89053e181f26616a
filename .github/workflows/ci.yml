# Runs each step of .ci/run as a job: the default steps for every change, and the campaigns at night.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      kind:
        description: The steps to run
        type: choice
        options: [default, campaign]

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
      - uses: actions/checkout@v4
      - id: list
        shell: bash
        env:
          KIND: ${{ inputs.kind || (github.event_name == 'schedule' && 'campaign' || 'default') }}
        run: |
          # The step kubelets needs cgroup v1, which these runners lack.
          steps=$(.ci/run list | awk -v kind="$KIND" '$2 == kind && $1 != "kubelets" { print $1 }' |
            jq -Rcn '[inputs]')
          echo "steps=$steps" >>"$GITHUB_OUTPUT"

  step:
    name: ${{ matrix.step }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 150 # .ci/run has a shorter limit for each step
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    # .ci/setup installs Debian's packages. Faults of disks and networks need a privileged root.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linters, the API check and the upgrades need the released commits
      - run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update && apt-get install -y --no-install-recommends bzip2 zstd
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/go-build
            /go/pkg/mod
            /go/coordd-tools
          # An entry is never updated, so each commit saves its own and starts from the latest.
          key: ${{ matrix.step }}-${{ hashFiles('**/go.sum', '.ci/setup') }}-${{ github.sha }}
          restore-keys: ${{ matrix.step }}-${{ hashFiles('**/go.sum', '.ci/setup') }}-
      - name: Install micromamba, with which .ci/setup installs what Debian lacks
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run "$STEP"
        env:
          STEP: ${{ matrix.step }}

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go test ./...
        env:
          COORDD_TEST_ALL_CASES: "1" # no other job runs the sampled cases on macOS

  # This is not a step of .ci/run, because it needs the online database of vulnerabilities.
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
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
