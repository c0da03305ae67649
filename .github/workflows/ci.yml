# Runs the stages in .ci/stages, clang-tidy and `make docs` for each change, and the slow targets once a week.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stages:
    runs-on: ubuntu-24.04
    outputs:
      targets: ${{ steps.list.outputs.targets }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: |
          mapfile -t targets < <(grep -v '^#' .ci/stages)
          targets+=(check-tidy docs)
          case $GITHUB_EVENT_NAME in schedule | workflow_dispatch) targets+=(test-package test-rest) ;; esac
          echo "targets=$(jq -cn '$ARGS.positional' --args "${targets[@]}")" >>"$GITHUB_OUTPUT"

  make:
    needs: stages
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.target == 'test-rest' && 300 || 60 }}
    strategy:
      fail-fast: false
      matrix:
        target: ${{ fromJSON(needs.stages.outputs.targets) }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      # It provides a newer Python than Debian 12's, and the compilers of check-newest.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none

      # The sanitizers of Debian 12 crash with the runner's default of 32 bits.
      - name: Reduce address space randomization
        run: sudo sysctl -w vm.mmap_rnd_bits=28

      # The targets install their own packages. --init reaps the processes that the tests kill.
      - name: Run the target on Debian 12
        env:
          TARGET: ${{ matrix.target }}
        run: |
          docker run --rm --init --tmpfs /dev/shm:exec,size=6g --volume "$PWD:/rowq" --workdir /rowq \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --env TARGET --env ROWQ_REQUIRE=all --env ROWQ_WERROR=ON debian:12 sh -ec '
              apt-get -qq update
              apt-get -qq install -y --no-install-recommends git make >/dev/null
              git config --global --add safe.directory /rowq
              make "$TARGET"'

      - name: Keep the documentation site
        if: matrix.target == 'docs'
        uses: actions/upload-artifact@v4
        with:
          name: site
          path: build/site
