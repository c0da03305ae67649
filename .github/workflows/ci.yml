# Runs the stages of .ci/run, clang-tidy and `make docs` for each change, and all stages once a week.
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
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: |
          names=(ci check-tidy docs)
          case $GITHUB_EVENT_NAME in schedule | workflow_dispatch) names=(weekly) ;; esac
          mapfile -t stages < <(tools/stages --list "${names[@]}")
          echo "stages=$(jq -cn '$ARGS.positional' --args "${stages[@]}")" >>"$GITHUB_OUTPUT"

  run:
    needs: stages
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ startsWith(matrix.stage, 'long-') && 300 || 120 }}
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.stages) }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          fetch-depth: 0 # check-lint and test-released compare with an earlier commit

      # It provides a newer Python than Debian 12's, and the newest compilers.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none

      # The sanitizers of Debian 12 crash with the runner's default of 32 bits.
      - name: Reduce address space randomization
        run: sudo sysctl -w vm.mmap_rnd_bits=28

      # The stages install their own packages. --init reaps the processes that the tests kill.
      # The tests of the release files mount file systems, which needs --privileged.
      - name: Run the stage on Debian 12
        env:
          STAGE: ${{ matrix.stage }}
          PRIVILEGED: ${{ endsWith(matrix.stage, 'dist') }}
        run: |
          docker run --rm --init --privileged="$PRIVILEGED" --tmpfs /dev/shm:exec,size=6g \
            --volume "$PWD:/rowq" --workdir /rowq \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --env STAGE --env ROWQ_REQUIRE=all --env ROWQ_WERROR=ON debian:12 sh -ec '
              apt-get -qq update
              apt-get -qq install -y --no-install-recommends git make python3 >/dev/null
              git config --global --add safe.directory /rowq
              tools/stages "$STAGE"'

      - name: Keep the documentation site
        if: matrix.stage == 'docs'
        uses: actions/upload-artifact@v4
        with:
          name: site
          path: build/site

      - name: Keep the evidence of a failure
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.stage }}
          if-no-files-found: ignore
          path: |
            build/matrix.log
            build/fuzz/runs
            build/dev/soak
            build/dev/clusters
            build/trial/run
