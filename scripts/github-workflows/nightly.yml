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
  aa:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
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
          go-version-file: go.mod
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
          go-version-file: go.mod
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

  history:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: actions/cache@v5
        with:
          path: .bin/task
          key: task-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('scripts/tool') }}

      - name: Measure the quick grid
        run: |
          scripts/task perf:quick
          scripts/build ./analysis
          .bin/analysis table --format md >> "$GITHUB_STEP_SUMMARY"
          .bin/analysis export --bench results/bench.txt --tracker results/tracker

      - name: Keep the records
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: history-${{ github.sha }}
          path: |
            results/*Z-*
            results/bench.txt
            !results/**/latencydemo
            !results/**/brokerd
          retention-days: 90
          if-no-files-found: ignore
