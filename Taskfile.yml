# The tasks of this repository. Run them as `scripts/task NAME`, from any directory. scripts/task installs the
# pinned version of go-task and passes on exit codes. The tasks run binaries from .bin/, because `go run`
# turns every failure into exit code 1.
version: "3"

set: [errexit, nounset, pipefail]

env:
  TEST_ALL: "1" # a task runs the heavy tests too

tasks:
  build:
    desc: Builds the commands into .bin/, with the identity of what was built
    cmds:
      - scripts/build ./latencydemo ./matrix ./analysis ./broker/brokerd

  dist:
    desc: 'Packs the commands into dist/, one archive for each platform, with checksums and licences (-- linux/arm64: only that)'
    cmds:
      - scripts/dist {{.CLI_ARGS}}

  demo:latency:
    desc: 'Measures one case: the latency default, or what follows "--" (e.g. -- --fanout 10)'
    deps: [build]
    interactive: true
    cmds:
      - .bin/latencydemo {{.CLI_ARGS}}

  perf:latency-matrix:
    desc: 'Measures the full grid and ends with its table, its charts and its report (BASE=REF: beside that commit); what follows "--" goes to matrix'
    cmds:
      - {task: grid, vars: {GRID: latency-matrix}}

  perf:fast:
    desc: Measures the two shapes that charts are drawn of, and ends with their table, charts and report
    cmds:
      - {task: grid, vars: {GRID: fast}}

  perf:quick:
    desc: 'Measures a handful of cases in a few minutes and ends with their table, charts and report (BASE=REF: beside that commit)'
    cmds:
      - {task: grid, vars: {GRID: quick}}

  perf:investigate:
    desc: 'Tries changes to a case, and ends with the levers, the harms and what is ruled out (-- FLAGS: of your case; -- NAME: the grid investigate/NAME)'
    deps: [build:measure]
    interactive: true
    cmds:
      - .bin/matrix run --explain --grid investigate/{{if or (not .CLI_ARGS) (hasPrefix "-" .CLI_ARGS)}}suspects {{end}}{{.CLI_ARGS}}

  perf:overload:
    desc: 'Measures the overload scenarios (bursts, slow and stalled subscribers, tenants, mixed sizes) and ends with their table, charts and report'
    deps: [build:measure]
    interactive: true
    cmds:
      - .bin/matrix run --grid overload {{.CLI_ARGS}}

  perf:brokers:
    desc: 'Measures the same cases with Felix, NATS, JetStream, MQTT, Redis, Redis Streams, Kafka and RabbitMQ, and ends with one report'
    deps: [build:measure, servers]
    interactive: true
    cmds:
      - .bin/matrix run --grid brokers --capacity {{.CLI_ARGS}}

  perf:omb:
    desc: 'Runs OpenMessaging Benchmark files with up to 100 topics on one warm Kafka, 10 s each (-- DIR or FILE...)'
    deps: [build]
    dir: '{{.USER_WORKING_DIR}}'
    interactive: true
    cmds:
      - '"{{.ROOT_DIR}}/scripts/omb" {{.CLI_ARGS}}'

  perf:nats-bench:
    desc: 'Compares the rate of our NATS clients with "nats bench" on one server, in 10 pairs (-- 128 4000000: bytes and messages)'
    interactive: true
    cmds:
      - scripts/nats-bench {{.CLI_ARGS}}

  perf:connections:
    desc: 'Compares what many connections cost us and a minimal client in Python (-- mqtt 5 10000 15: system, pairs, connections, seconds)'
    deps: [servers]
    interactive: true
    cmds:
      - scripts/connections/compare.py {{.CLI_ARGS}}

  perf:redis-latency:
    desc: 'Compares our latency with that of a minimal client in C, on one Redis at 5,000 a second, in 7 pairs (-- 3 --binary FILE)'
    interactive: true
    cmds:
      - scripts/redis-latency/compare.py {{.CLI_ARGS}}

  perf:kafka-bench:
    desc: 'Compares the rate of our Kafka publishers with ProducerPerformance on one server, in 6 pairs (-- 2 100000: pairs and messages)'
    interactive: true
    cmds:
      - scripts/kafka-bench {{.CLI_ARGS}}

  perf:pauses:
    desc: 'Stops publishers, subscribers and the broker for 50 ms at a time, and checks who is blamed; half a minute on a quiet machine'
    cmds:
      - go test -v -count=1 ./latencydemo/internal/trial -run '^TestPlantedPauses$' -pauses

  perf:faults:
    desc: 'Kills and freezes nodes of Kafka, JetStream and RabbitMQ clusters, and compares counts and outages with those of independent clients'
    deps: [servers]
    interactive: true
    env: {TEST_NEED_ALL: 1, TEST_STEP: clusters}
    cmds:
      - go test -v -count=1 -timeout 30m ./latencydemo/systems/kafka -run '^TestClusterFaults$' -all-faults
      - go test -v -count=1 ./latencydemo/systems/rabbitmq -run '^TestClusterQuorumKill$'
      - go test -v -count=1 -timeout 30m -p 1 ./latencydemo/systems/nats ./latencydemo/systems/rabbitmq -run '^TestOutages$' -outages

  perf:saturate:
    desc: 'Checks --load saturate on five systems, a lossy link, a known rate and against a flood (-- flood: one part)'
    deps: [servers]
    interactive: true
    cmds:
      - scripts/saturate {{.CLI_ARGS}}

  perf:gate:
    desc: 'Judges this checkout, as it is, against where it left main, or BASE (BASE=REF scripts/task perf:gate); exit codes 0, 1, 2, 3'
    deps: [build:measure]
    interactive: true
    vars:
      BASE: '{{.BASE | default "main..."}}'
    cmds:
      - .bin/matrix ab --base {{shellQuote .BASE}} {{.CLI_ARGS}}

  perf:explain:
    desc: 'Says why the latest comparison failed: which place and which function became slower (-- A B: why B is slower than A)'
    deps: [build:analysis]
    cmds:
      - .bin/analysis explain {{.CLI_ARGS}}

  perf:ab:
    desc: 'Measures two commits, or two settings, in pairs and judges: -- BASE HEAD, or -- --head-set k=v; exit codes 0, 1, 2, 3'
    deps: [build:measure]
    interactive: true
    cmds:
      - .bin/matrix ab {{.CLI_ARGS}}

  perf:bisect:
    desc: 'Finds the commit that made something worse: -- GOOD BAD; exit codes 0 found, 2, 3'
    deps: [build:measure]
    interactive: true
    cmds:
      - .bin/matrix bisect {{.CLI_ARGS}}

  perf:aa:
    desc: 'Measures this checkout against itself: false alarms and noise; with -- --canary 20% the gate should fail'
    deps: [build:measure]
    interactive: true
    cmds:
      - .bin/matrix aa {{.CLI_ARGS}}

  perf:charts:
    desc: 'Draws the latest grid session, or what follows "--" says (e.g. -- --session 0a1b2c3d --out charts)'
    deps: [build:analysis]
    cmds:
      - .bin/analysis charts {{.CLI_ARGS}}

  perf:report:
    desc: 'Writes one HTML page about the newest session, or about those after "--"'
    deps: [build:analysis]
    cmds:
      - .bin/analysis report {{.CLI_ARGS}}

  perf:compare:
    desc: 'Compares sessions or commits that were measured: -- BASE HEAD'
    deps: [build:analysis]
    cmds:
      - .bin/analysis compare {{.CLI_ARGS}}

  perf:history:
    desc: 'Shows how the results change from session to session (e.g. -- --grid quick --charts history)'
    deps: [build:analysis]
    cmds:
      - .bin/analysis history {{.CLI_ARGS}}

  grid:
    internal: true
    deps: [build:measure]
    interactive: true
    cmds:
      - .bin/matrix {{if .BASE}}ab --base {{shellQuote .BASE}} --gate history{{else}}run{{end}} --grid {{.GRID}} {{.CLI_ARGS}}

  # The servers of other systems.
  servers:
    internal: true
    cmds:
      - scripts/packages || true # it says what is missing
      - scripts/tool nats-server >/dev/null
      - scripts/kafka >/dev/null || true # without it, Kafka is left out

  build:analysis:
    internal: true
    cmds:
      - scripts/build ./analysis

  pictures:
    desc: Measures and draws the charts of the README and docs/ again, in eight minutes
    deps: [build:measure]
    interactive: true
    cmds:
      - .bin/matrix run --grid docs/pictures/pictures.yml --session results/pictures {{.CLI_ARGS}}
      - cp results/pictures/charts/distribution.svg results/pictures/charts/overload.svg docs/pictures/
      - >-
        .bin/matrix run --grid latency-matrix --only payload=256,1024,4096 --only batch=64 --only fanout=1 --only preset=P1_hash
        --only encoding=binary --session results/pictures-rate {{.CLI_ARGS}}
      - cp results/pictures-rate/charts/rate.svg docs/pictures/
      - scripts/regression-chart

  # This does not build latencydemo, because matrix builds one for each session.
  build:measure:
    internal: true
    cmds:
      - scripts/build ./matrix ./analysis

  test:
    desc: Runs the quick and the heavy tests
    cmds:
      - go test -timeout 30m {{.CLI_ARGS}} ./...

  race:
    desc: Runs the quick and the heavy tests under the race detector
    cmds:
      - go test -race -cpu 1 -vet=off -timeout 1h {{.CLI_ARGS}} ./...

  soak:
    desc: 'Holds a broker to what it promises under load, restarts and leaving clients, for 5 minutes (-- 30m: for 30)'
    cmds:
      - go test ./broker/soak -run '^TestSoak$' -count 1 -timeout 0 -v -soak {{.CLI_ARGS | default "5m"}}

  large:
    desc: Checks the CPU time and memory of analysis on 100,000 records and on charts of 500 cases; writes 1 GB
    cmds:
      - go test ./analysis -run 'Large$' -count 1 -v -full

  neighbour:
    desc: 'Measures one tenant beside another that attacks the broker, 16 s each way, 20 minutes in all (-- -attack cache -runs 3)'
    cmds:
      - go test ./broker/soak -run '^TestNeighbour$' -count 1 -timeout 0 -v -neighbour 16s -attack . {{.CLI_ARGS}}

  explain:planted:
    desc: 'Plants 12 causes that make the broker slower, and checks that each is named, in an hour (-- -plant GSO: only those that match)'
    cmds:
      - go test ./matrix/planted -run '^Test(Planted|TwoCauses|NoFalseStories|PlainSessions|FirstInvestigation)$' -count 1 -timeout 2h -v -plant . {{.CLI_ARGS}}

  explain:episodes:
    desc: 'Plants 8 kinds of pause, and checks that each is placed and gets its cause, in 8 minutes (-- -episodes freeze -tries 3: some)'
    deps: [servers]
    cmds:
      - go test ./matrix/planted -run '^TestEpisodes$' -count 1 -timeout 1h -v -episodes . {{.CLI_ARGS}}

  gate:planted:
    desc: 'Tries the default gate on planted defects, in two hours (-- -bars broken, gate/, effect/ or nagle: some; -- -build: only builds)'
    cmds:
      - go test ./matrix/planted -run '^TestBars$' -count 1 -timeout 5h -v -bars . {{.CLI_ARGS}}

  gate:gains:
    desc: 'Tries the default gate on eight gains and ten times on equal builds, in an hour (-- -gains client: some; -- -gains equal: those)'
    cmds:
      - go test ./matrix/planted -run '^TestGains$' -count 1 -timeout 5h -v -gains . {{.CLI_ARGS}}

  gate:times:
    desc: 'Prints how long five default gates take, in 15 minutes (-- -times redis: one; -- -beside /DIR: also with the commands in DIR)'
    deps: [servers]
    cmds:
      - PATH="$PWD/.bin:$PATH" go test ./matrix/planted -run '^TestTimes$' -count 1 -timeout 5h -v -times . {{.CLI_ARGS}}

  gate:shipped:
    desc: 'Tries the gates on regressions that releases of nats-server have shipped (-- limits unread: only these rows)'
    deps: [build:measure]
    interactive: true
    cmds:
      - scripts/shipped {{.CLI_ARGS}}

  gate:sweep:
    desc: 'Tries matrix sweep on three planted histories, in 10 minutes (-- -sweeps slope, step or equal: one; -- -build: only builds)'
    cmds:
      - go test ./matrix/planted -run '^TestSweeps$' -count 1 -timeout 1h -v -sweeps . {{.CLI_ARGS}}

  rank:planted:
    desc: 'Ranks servers with delays of 1, 1 and 2 ms ten times, and wants 1, 1 and 3 in nine (-- -rankings 3: fewer; -- -build: only builds)'
    cmds:
      - go test ./matrix/planted -run '^TestRankings$' -count 1 -timeout 1h -v -rankings 10 {{.CLI_ARGS}}

  check:
    desc: Checks the sources (gofmt, vet, layout and import directions, golangci-lint), in a minute
    cmds:
      - scripts/gofmt
      - go vet ./...
      - go test -run '^Test(Imports|Layout|Scripts)' ./internal/repo
      - task: lint

  lint:
    desc: Runs golangci-lint, pinned
    cmds:
      - '"$(scripts/tool golangci-lint)" run ./...'

  fuzz:
    desc: Runs every fuzzer for FUZZTIME each (e.g. FUZZTIME=5m; 10s by default)
    vars:
      FUZZTIME: '{{.FUZZTIME | default "10s"}}'
    cmds:
      - scripts/fuzz {{.FUZZTIME}} {{.CLI_ARGS}}

  mutate:
    desc: 'Changes a package in small ways and lists the changes that its tests miss: -- internal/judge/stat; flags of "gremlins unleash" pass through (e.g. --diff main)'
    preconditions:
      - sh: '[ -n {{shellQuote .CLI_ARGS}} ]'
        msg: 'mutate needs a package: scripts/task mutate -- internal/judge/stat'
    cmds:
      - '"$(scripts/tool gremlins)" unleash --timeout-coefficient 15 --output-statuses lct {{.CLI_ARGS}}'

  cross:
    desc: Builds and vets for the other systems (darwin/arm64, linux/arm64)
    cmds:
      - scripts/cross

  clean:
    desc: Deletes .bin/, dist/ and, after a question, the sessions in results/
    cmds:
      - rm -rf .bin dist
      - task: clean:results

  clean:results:
    internal: true
    status:
      - '[ -z "$(ls results | grep -vxF -e reference -e README.md)" ]'
    cmds:
      - task: clean:sessions

  # A task of its own, because go-task asks the question before it looks at the status.
  clean:sessions:
    internal: true
    prompt: Delete every session in results/ (results/reference stays)?
    cmds:
      - find results -mindepth 1 -maxdepth 1 ! -name reference ! -name README.md -exec rm -rf {} +
