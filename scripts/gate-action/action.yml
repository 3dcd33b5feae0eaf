name: Felix Bench gate
description: Builds your broker at two commits, measures both in pairs, and fails if the new one is slower or broken.

inputs:
  build:
    description: Shell command that builds the server, in a fresh clone of each commit.
    default: ''
  serve:
    description: Command that starts the server in that clone, on the port {port}.
    required: true
  system:
    description: The protocol that the server speaks, as nats, jetstream, mqtt or redis.
    required: true
  base:
    description: Branch, tag or commit to compare with. By default, the commit that the change started from.
    default: ''
  gate:
    description: Gate file, as a path in your repository. It is read from the target branch. By default, the built-in gate.
    default: ''
  accept-label:
    description: Label with which somebody with write access accepts the regressions of a pull request's last commit. By default, none.
    default: ''
  history:
    description: Branch that keeps the sessions of a history. With it, the step measures beside base and judges all those sessions.
    default: ''
  fail-on:
    description: The size of a lasting regression at which a history fails.
    default: 10%
  args:
    description: More flags of matrix ab, separated by white space, without quotes.
    default: ''
  directory:
    description: Where your repository is checked out.
    default: .
  artifact:
    description: Name of the artifact with report and records. Each use in a workflow needs its own.
    default: felix-gate

outputs:
  verdict:
    description: pass, accepted, regression, looks-worse, too-few-pairs, fault, inconclusive, error, or skipped for a first commit.
    value: ${{ steps.gate.outputs.verdict }}
  session:
    description: The directory with report.html and the records.
    value: ${{ steps.gate.outputs.session }}

runs:
  using: composite
  steps:
    - id: prepare
      shell: bash
      run: '"$GITHUB_ACTION_PATH/run" prepare'

    # Only without a usable Go: setup-go would also change the Go that builds the server.
    - id: go
      if: steps.prepare.outputs.go != ''
      uses: actions/setup-go@v6
      with:
        go-version: ${{ steps.prepare.outputs.go }}
        check-latest: true
        cache: false

    # Restoring and saving are two steps, because actions/cache saves nothing in a job that fails.
    - id: cache
      uses: actions/cache/restore@v5
      with:
        path: ${{ steps.prepare.outputs.bin }}
        key: ${{ steps.prepare.outputs.key }}${{ steps.go.outputs.go-version }}
    - if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/run" build'
    - if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ steps.prepare.outputs.bin }}
        key: ${{ steps.prepare.outputs.key }}${{ steps.go.outputs.go-version }}

    # A step of its own, so that the code of the pull request does not get the token.
    - id: accept
      name: Check the label
      if: inputs.accept-label != '' && contains(github.event.pull_request.labels.*.name, inputs.accept-label)
      shell: bash
      run: '"$GITHUB_ACTION_PATH/accept"'
      env:
        GH_TOKEN: ${{ github.token }}
        LABEL: ${{ inputs.accept-label }}
        EVENT: ${{ github.event_name }}/${{ github.event.action }}
        EVENT_LABEL: ${{ github.event.label.name }}
        SENDER: ${{ github.event.sender.login }}
        COMMIT: ${{ github.event.pull_request.head.sha }}

    # Values go through the environment. An expression in the text of a script would be run as code.
    - id: gate
      shell: bash
      run: '"$GITHUB_ACTION_PATH/run" gate'
      env:
        GATE_BUILD: ${{ inputs.build }}
        GATE_SERVE: ${{ inputs.serve }}
        GATE_SYSTEM: ${{ inputs.system }}
        GATE_BASE: ${{ inputs.base }}
        GATE_FILE: ${{ inputs.gate }}
        GATE_ACCEPTED: ${{ steps.accept.outputs.reason }}
        GATE_HISTORY: ${{ inputs.history }}
        GATE_FAIL_ON: ${{ inputs.fail-on }}
        GATE_ARGS: ${{ inputs.args }}
        GATE_DIRECTORY: ${{ inputs.directory }}
        GATE_TARGET: ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha || github.event.before }}
        GATE_TARGET_BRANCH: ${{ github.event.pull_request.base.ref || github.event.merge_group.base_ref }}
        GATE_HEAD: ${{ github.event.pull_request.head.sha }}
        GATE_DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}

    - name: Comment
      if: always() && github.event_name == 'pull_request' && github.event.pull_request.head.repo.full_name == github.repository
      shell: bash
      run: '"$GITHUB_ACTION_PATH/comment" || echo "no comment: it needs gh, and the permission pull-requests: write"'
      env:
        GH_TOKEN: ${{ github.token }}
        PULL_REQUEST: ${{ github.event.number }}
        COMMIT: ${{ github.event.pull_request.head.sha }}
        MARKER: <!-- felix performance gate ${{ inputs.artifact }} -->
        COMMENT: ${{ steps.gate.outputs.comment }}

    # base and head are the clones in which the servers were built.
    - if: always() && steps.gate.outputs.session != ''
      uses: actions/upload-artifact@v6
      with:
        name: ${{ inputs.artifact }}
        path: |
          ${{ steps.gate.outputs.session }}
          !${{ steps.gate.outputs.session }}/latencydemo
          !${{ steps.gate.outputs.session }}/base
          !${{ steps.gate.outputs.session }}/head
        if-no-files-found: ignore
