# Judges the head of a pull request against the commit that it started from.
# A runner of your own needs version 2.327.1 or later, because the actions use Node 24.
#
# The job is red after the exit codes 1 and 2, and after 3 if head had a fault, if a proved load has fewer than two pairs, or if a
# figure looks worse and the gate file does not set on_inconclusive. Any other 3 only warns, because people learn to ignore a red that
# comes from noise.
#
# - It runs the code of the pull request, so never trigger it with pull_request_target.
# - The gate file comes from the target branch, so merge a waiver before the change that needs it. Or set the label
#   accept-regression, which counts for one commit. Never skip the job for other labels, because a skipped job counts as green.
# - The noise floor comes from the last good A/A of nightly.yml. GitHub's hosted runners are machines of many kinds, so only a
#   runner of your own uses it.
# - The verdict goes to a comment that the next push replaces, also if it cannot be judged. So give each copy of the job its own
#   MARKER. Pull requests from forks get no comment, because their token may only read.
name: performance gate

on:
  pull_request:
    types: [opened, synchronize, reopened, labeled]

permissions:
  contents: read
  actions: read
  pull-requests: write

concurrency:
  # Any other label has a group of its own, so that it cancels no run that accepts.
  group: gate-${{ github.ref }}-${{ github.event.label.name != 'accept-regression' && github.event.label.name || '' }}
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          ref: ${{ github.event.pull_request.head.sha }}
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          check-latest: true
      - uses: actions/cache@v5
        with:
          path: .bin/task
          key: task-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('scripts/tool') }}

      - name: Find the old commit, the gate of the target, and the noise of the machine
        env:
          TARGET: ${{ github.event.pull_request.base.sha }}
          TARGET_BRANCH: ${{ github.event.pull_request.base.ref }}
          DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
        run: |
          base=$(git merge-base "$TARGET" HEAD)
          echo "BASE=$base" >> "$GITHUB_ENV"
          git show "refs/remotes/origin/$TARGET_BRANCH:presets/gate.yml" > "$RUNNER_TEMP/gate.yml" ||
            cp presets/gate.yml "$RUNNER_TEMP/gate.yml"
          [ "${RUNNER_ENVIRONMENT:-}" != github-hosted ] || exit 0
          nights=$(gh run list --workflow nightly.yml --branch "$DEFAULT_BRANCH" --event schedule \
            --limit 30 --json databaseId --jq '.[].databaseId') || nights=
          for night in $nights; do
            gh run download "$night" --name noise-floor --dir "$RUNNER_TEMP/night" || continue
            echo "FLOOR=$(find "$RUNNER_TEMP/night" -name noise-floor.yml | head -n 1)" >> "$GITHUB_ENV"
            break
          done

      - id: accept
        name: Check the label
        if: contains(github.event.pull_request.labels.*.name, 'accept-regression')
        run: scripts/gate-action/accept
        env:
          GH_TOKEN: ${{ github.token }}
          LABEL: accept-regression
          EVENT: ${{ github.event_name }}/${{ github.event.action }}
          EVENT_LABEL: ${{ github.event.label.name }}
          SENDER: ${{ github.event.sender.login }}
          COMMIT: ${{ github.event.pull_request.head.sha }}

      - name: Gate
        env:
          ACCEPTED: ${{ steps.accept.outputs.reason }}
        run: |
          code=0
          scripts/task perf:gate -- --gate "$RUNNER_TEMP/gate.yml" ${FLOOR:+--noise-floor "$FLOOR"} \
            ${ACCEPTED:+--accept "$ACCEPTED"} --markdown "$GITHUB_STEP_SUMMARY" || code=$?
          scripts/build ./analysis
          .bin/analysis gate --format github | tee "$RUNNER_TEMP/annotations" || true
          .bin/analysis gate --format comment > "$RUNNER_TEMP/comment.md" || true
          # Noise is a warning. A figure that looks worse, too few pairs and a fault of head are errors. The label needs a pass.
          if [ "$code" -eq 3 ] && [ -z "$ACCEPTED" ] && grep -q '^::warning' "$RUNNER_TEMP/annotations"; then
            code=0
          fi
          exit "$code"

      - name: Comment
        if: always() && github.event.pull_request.head.repo.full_name == github.repository
        env:
          GH_TOKEN: ${{ github.token }}
          PULL_REQUEST: ${{ github.event.number }}
          COMMIT: ${{ github.event.pull_request.head.sha }}
          MARKER: <!-- felix performance gate -->
          COMMENT: ${{ runner.temp }}/comment.md
        run: scripts/gate-action/comment

      - name: Keep the records
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: gate-${{ github.event.pull_request.head.sha }}
          path: |
            results/*Z-*
            !results/**/latencydemo
            !results/**/brokerd
          retention-days: 30
          if-no-files-found: ignore
