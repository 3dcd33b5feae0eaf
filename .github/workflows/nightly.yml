# Guards Felix and the gate every night.
#
# If the job aa or canary is red, do not trust the gate. The job history measures beside the last release, so that it works on
# machines of many kinds. The steps that feed a tracker belong there. The branch felix-history keeps its sessions.
name: performance, nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: performance-nightly

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true

      - name: The checks that take too long for every change
        run: sudo env "PATH=$PATH" bash -c 'git config --global safe.directory "$PWD" && .ci/run nightly'

  # Whether the gate finds planted defects, and whether each planted cause is named.
  planted:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true

      - name: The planted defects, causes, pauses, histories and ranks
        run: sudo env "PATH=$PATH" bash -c 'git config --global safe.directory "$PWD" && .ci/run planted'

  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true

      - name: The README's first command
        run: go install ./latencydemo ./matrix ./analysis ./broker/brokerd && latencydemo

      - name: The README's second command
        if: ${{ !cancelled() }}
        run: go test -vet=off ./...

  # The database grows while the code stays, so this is no check of a change. It also reports what Go's own library needs.
  vulnerabilities:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true

      - name: No call into code with a known vulnerability
        run: '"$(scripts/tool govulncheck)" ./...'

  aa:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true
      - uses: actions/cache@v5
        with:
          path: .bin/task
          key: task-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('scripts/tool') }}

      - name: A/A, which must not fail
        run: |
          code=0
          scripts/task perf:aa || code=$?
          # Only faults, such as a crash, have causes.
          if [ "$code" -eq 3 ] && ! grep -q '"causes"' results/*Z-aa-*/verdict.json; then
            echo '::warning title=A/A::inconclusive: this machine is too noisy to pass identical builds'
            code=0
          fi
          exit "$code"

      # Only after a good A/A, so that the gate of pull requests can take it whatever became of the other jobs.
      - name: Keep the noise floor
        uses: actions/upload-artifact@v6
        with:
          name: noise-floor
          path: results/*Z-aa-*/noise-floor.yml
          if-no-files-found: ignore

      - name: Keep the records
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: aa-${{ github.sha }}
          path: |
            results/*Z-*
            !results/**/latencydemo
            !results/**/brokerd
          retention-days: 90
          if-no-files-found: ignore

  canary:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true
      - uses: actions/cache@v5
        with:
          path: .bin/task
          key: task-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('scripts/tool') }}

      - name: A head that is 20 % slower, which must fail
        run: |
          code=0
          scripts/task perf:aa -- --canary 20% || code=$?
          if [ "$code" -ne 1 ]; then
            echo "::error title=canary::exit code $code, want 1: the gate would miss a regression of 20 %"
            exit 1
          fi

      - name: Keep the records
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: canary-${{ github.sha }}
          path: |
            results/*Z-*
            !results/**/latencydemo
            !results/**/brokerd
          retention-days: 90
          if-no-files-found: ignore

  # Only floods show slow modes of full queues, and they take too long for every pull request.
  floods:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true
      - uses: actions/cache@v5
        with:
          path: .bin/task
          key: task-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('scripts/tool') }}

      - name: Floods, against the commit of a day ago
        run: |
          base=$(git rev-list -1 --first-parent --before='25 hours ago' HEAD)
          code=0
          BASE=${base:-HEAD} scripts/task perf:gate -- --grid ci-throughput || code=$?
          scripts/build ./analysis
          .bin/analysis gate --format github | tee "$RUNNER_TEMP/annotations" || true
          if [ "$code" -eq 3 ] && grep -q '^::warning' "$RUNNER_TEMP/annotations"; then
            code=0
          fi
          exit "$code"

      - name: Keep the records
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: floods-${{ github.sha }}
          path: |
            results/*Z-*
            !results/**/latencydemo
            !results/**/brokerd
          retention-days: 90
          if-no-files-found: ignore

  # Commits that pass the gate one by one can add up to a regression.
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true
      - uses: actions/cache@v5
        with:
          path: .bin/task
          key: task-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('scripts/tool') }}

      - name: The gate, against the last release
        run: |
          base=$(scripts/last-release)
          code=0
          BASE=$base scripts/task perf:gate -- --markdown "$GITHUB_STEP_SUMMARY" || code=$?
          scripts/build ./analysis
          .bin/analysis gate --format github | tee "$RUNNER_TEMP/annotations" || true
          if [ "$code" -eq 3 ] && grep -q '^::warning' "$RUNNER_TEMP/annotations"; then
            code=0
          fi
          exit "$code"

      - name: Keep the records
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: release-${{ github.sha }}
          path: |
            results/*Z-*
            !results/**/latencydemo
            !results/**/brokerd
          retention-days: 90
          if-no-files-found: ignore

  # A manual run on another branch has no place in the history.
  history:
    if: github.event_name == 'schedule' || github.ref == format('refs/heads/{0}', github.event.repository.default_branch)
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true
      - uses: actions/cache@v5
        with:
          path: .bin/task
          key: task-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('scripts/tool') }}

      - name: Measure the quick grid beside the last release, and keep the session
        run: |
          # The history judges the figures, so a session with any verdict is kept.
          measure() {
            rm -f "$RUNNER_TEMP/session"
            scripts/task perf:quick -- --session-file "$RUNNER_TEMP/session" "$@" ||
              [ -s "$(cat "$RUNNER_TEMP/session")/verdict.json" ] || return
            sessions+=("$(cat "$RUNNER_TEMP/session")")
          }
          sessions=()
          old=$(scripts/gate-action/nights fetch felix-history "$RUNNER_TEMP/nights")
          base=$(git rev-parse --verify "$(scripts/last-release)^{commit}")
          # After a release, a session of both bases joins the two series.
          if [ -n "$old" ] && [ "$old" != "$base" ]; then
            BASE=$old measure --head "$base" ||
              echo '::warning title=history::the old base cannot be measured, so the history has a break'
          fi
          BASE=$base measure
          scripts/gate-action/nights keep felix-history "$RUNNER_TEMP/nights" "$base" "${sessions[@]}"
          session=$(cat "$RUNNER_TEMP/session")
          .bin/analysis table "$session" --format md >> "$GITHUB_STEP_SUMMARY"
          .bin/analysis export "$session" --bench results/bench.txt --tracker results/tracker

      - name: No lasting regression of 10 %
        if: ${{ !cancelled() }}
        run: |
          code=0
          .bin/analysis history --results "$RUNNER_TEMP/nights" --fail-on 10% --format md --charts results/trends >> "$GITHUB_STEP_SUMMARY" || code=$?
          if [ "$code" -eq 3 ]; then
            echo '::warning title=history::the history is inconclusive, and the summary says why'
            code=0
          fi
          exit "$code"

      - name: Keep the records
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: history-${{ github.sha }}
          path: |
            results/*Z-*
            results/bench.txt
            results/trends
            !results/**/latencydemo
            !results/**/brokerd
          retention-days: 90
          if-no-files-found: ignore
