// Package repo_test checks the repository as a whole: its folders, which package may import which, the scripts, and the
// commands in the README.
package repo_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "felix"

// floor is the level of a package. A package may only import packages of its own floor or of a lower one.
type floor int

const (
	ground   floor = iota // internal/ and presets/: what all share
	system                // the system under test, and what measures
	assembly              // what puts both together
	mains                 // the commands
)

// packageRule says what a package may import. Each package must have a rule, and each rule a package.
type packageRule struct {
	path    string // below the module
	floor   floor
	imports []string // packages of this module that its code may import, without its tests
	quic    bool     // it may link quic-go, directly or through other packages
	later   bool     // not written yet, so it may be missing
}

// forAll are small packages that import at most each other. Every package may import them.
var forAll = []string{
	"internal/display", "internal/enum", "internal/markup", "internal/optional", "internal/phrase", "internal/quantity", "internal/secret",
}

// packageRules has a rule for each package. docs/contributing.md must have a row for each of them. Tests may import any
// package that is not on a higher floor.
var packageRules = []packageRule{
	{path: "internal/repo", floor: ground},

	{path: "internal/enum", floor: ground},
	{path: "internal/optional", floor: ground},
	{path: "internal/phrase", floor: ground},
	{path: "internal/quantity", floor: ground},
	{path: "internal/markup", floor: ground},
	{path: "internal/secret", floor: ground},
	{path: "internal/fifo", floor: ground},
	{path: "internal/wire", floor: ground},
	{path: "internal/rawcall", floor: ground},
	{path: "internal/transport", floor: ground, quic: true, imports: []string{"internal/rawcall"}},
	{path: "internal/settings", floor: ground},
	{path: "internal/git", floor: ground},
	{path: "internal/build", floor: ground, imports: []string{"internal/git"}},
	{path: "internal/alarm", floor: ground, imports: []string{"internal/rawcall"}},
	{path: "internal/baton", floor: ground},
	// A simulated network with faults. It carries datagrams of any protocol, so it does not link QUIC.
	{path: "internal/link", floor: ground, imports: []string{"internal/alarm"}},
	// Shared by tests that start processes. No other code imports it.
	{path: "internal/racetest", floor: ground, imports: []string{"internal/host/lock"}},
	{path: "internal/faults", floor: ground},
	{path: "internal/subprocess", floor: ground, imports: []string{"internal/cli", "internal/host"}},
	{path: "internal/servertest", floor: ground, imports: []string{"internal/racetest", "internal/subprocess"}},
	// A grid can vary settings, and internal/settings lists them. The processors of a case depend on the host.
	{path: "internal/workload", floor: ground, imports: []string{"internal/host/sched", "internal/settings"}},
	{path: "internal/workload/omb", floor: ground, imports: []string{"internal/settings", "internal/workload"}},
	{path: "internal/workload/grid", floor: ground, imports: []string{"internal/settings", "internal/workload", "internal/workload/omb"}},
	{path: "internal/runrecord", floor: ground, imports: []string{"internal/workload"}},
	{path: "internal/stat", floor: ground},
	{path: "internal/cells/hist", floor: ground, imports: []string{"internal/runrecord"}},
	{path: "internal/cells", floor: ground,
		imports: []string{"internal/cells/hist", "internal/runrecord", "internal/workload", "internal/stat"}},
	{path: "internal/cells/table", floor: ground,
		imports: []string{"internal/cells", "internal/runrecord", "internal/workload", "internal/stat"}},
	// Records for the tests of cells and of their table. No other code imports it.
	{path: "internal/cells/cellstest", floor: ground, imports: []string{"internal/runrecord", "internal/workload"}},
	{path: "internal/cputime", floor: ground},
	// Says why one side of a comparison is slower. analysis explain uses it, and matrix ab when a gate fails.
	{path: "internal/explain", floor: ground, imports: []string{
		"internal/cells", "internal/cputime", "internal/runrecord", "internal/stat", "internal/verdict", "internal/workload"}},
	// Public names for the types of internal/workload.
	{path: "latencydemo/cases", floor: ground, imports: []string{"internal/workload", "internal/workload/grid"}},
	{path: "presets", floor: ground, imports: []string{"latencydemo/cases", "internal/workload", "internal/workload/grid", "internal/settings"}},

	// Public names for the types of internal/transport.
	{path: "client/endpoint", floor: system, quic: true, imports: []string{"internal/transport"}},
	{path: "broker/internal/chain", floor: system},
	{path: "broker/internal/shares", floor: system},
	{path: "broker/internal/cache", floor: system, imports: []string{"internal/wire"}},
	{path: "broker/internal/frames", floor: system, quic: true, imports: []string{"internal/wire", "internal/transport"}},
	{path: "broker", floor: system, quic: true, imports: []string{"client/endpoint", "internal/fifo", "internal/wire", "internal/transport",
		"broker/internal/chain", "broker/internal/shares", "broker/internal/cache", "broker/internal/frames"}},
	{path: "client", floor: system, quic: true, imports: []string{"client/endpoint", "internal/fifo", "internal/wire", "internal/transport"}},
	{path: "broker/service", floor: system, quic: true,
		imports: []string{"client/endpoint", "broker", "internal/transport", "internal/settings", "internal/wire", "internal/cli", "internal/host"}},
	// Only brokerd may import it, so that nothing else links the Prometheus client.
	{path: "broker/metrics", floor: system, quic: true, imports: []string{"broker", "broker/service", "internal/transport"}},
	{path: "latencydemo/internal/probe", floor: system, quic: true, imports: []string{"internal/wire", "internal/transport"}},
	{path: "latencydemo/internal/cluster", floor: system, quic: true, imports: []string{"internal/transport"}}, // for its certificates
	// What every measured system implements. The clients of others import it too, so it does not link QUIC.
	{path: "latencydemo/driver", floor: system, imports: []string{"internal/runrecord", "internal/workload"}},
	{path: "latencydemo/internal/measure/clock", floor: system},
	{path: "latencydemo/internal/measure/hist", floor: system, imports: []string{"internal/runrecord"}},
	{path: "latencydemo/internal/measure", floor: system, imports: []string{"internal/runrecord", "latencydemo/internal/measure/hist"}},
	{path: "internal/host/lock", floor: ground},
	{path: "internal/host/sched", floor: ground},
	{path: "internal/host/pause", floor: ground},
	{path: "internal/host", floor: ground, imports: []string{"internal/host/sched"}},
	{path: "internal/cli", floor: ground, imports: []string{"internal/host"}},
	{path: "internal/display", floor: ground},

	// Tests of broker and clients together, on a simulated network. No package imports it.
	{path: "broker/brokertest", floor: assembly, quic: true,
		imports: []string{"client/endpoint", "broker", "client", "internal/transport", "internal/wire"}},
	// Tests of brokerd as a process, for minutes. No package imports it.
	{path: "broker/soak", floor: assembly},
	// The stages of a trial, lowest first. Each imports only stages before it.
	{path: "latencydemo/internal/trial/plan", floor: assembly, quic: true, imports: []string{
		"internal/cli", "internal/host", "internal/host/sched", "internal/link", "internal/runrecord", "internal/secret",
		"internal/settings", "internal/transport", "internal/wire", "internal/workload", "latencydemo/internal/cluster",
		"latencydemo/internal/measure", "presets"}},
	{path: "latencydemo/internal/trial/role", floor: assembly, quic: true, imports: []string{
		"internal/host", "internal/link", "internal/runrecord", "internal/transport", "internal/wire", "internal/workload",
		"latencydemo/internal/measure", "latencydemo/internal/measure/clock", "latencydemo/internal/measure/hist",
		"latencydemo/internal/probe", "latencydemo/driver", "latencydemo/internal/trial/plan"}},
	{path: "latencydemo/internal/trial/usage", floor: assembly, quic: true, imports: []string{
		"internal/build", "internal/cli", "internal/cputime", "internal/host", "internal/host/lock", "internal/host/pause",
		"internal/secret", "internal/subprocess",
		"internal/host/sched", "internal/workload", "latencydemo/internal/cluster", "latencydemo/internal/measure/clock",
		"latencydemo/internal/trial/plan", "latencydemo/internal/trial/role"}},
	{path: "latencydemo/internal/trial/target", floor: assembly, quic: true, imports: []string{
		"broker", "broker/service", "client", "internal/alarm", "internal/cli", "internal/host", "internal/runrecord",
		"internal/deployment", "internal/secret", "internal/settings", "internal/subprocess", "internal/transport", "internal/wire",
		"internal/workload", "latencydemo/internal/measure", "latencydemo/internal/measure/clock",
		"latencydemo/internal/probe", "latencydemo/driver", "latencydemo/internal/trial/plan",
		"latencydemo/internal/trial/role", "latencydemo/internal/trial/usage"}},
	{path: "latencydemo/internal/trial/redial", floor: assembly, quic: true, imports: []string{
		"latencydemo/driver", "latencydemo/internal/trial/role", "latencydemo/internal/trial/target"}},
	{path: "latencydemo/internal/trial/drive", floor: assembly, quic: true, imports: []string{
		"internal/alarm", "internal/runrecord", "internal/transport", "internal/workload", "latencydemo/internal/measure",
		"latencydemo/internal/measure/clock", "latencydemo/internal/measure/hist", "latencydemo/driver",
		"latencydemo/internal/trial/plan", "latencydemo/internal/trial/redial", "latencydemo/internal/trial/role",
		"latencydemo/internal/trial/target"}},
	{path: "latencydemo/internal/trial/child", floor: assembly, quic: true, imports: []string{
		"internal/cli", "internal/link", "internal/runrecord", "internal/settings", "internal/workload",
		"latencydemo/internal/trial/drive", "latencydemo/internal/trial/plan", "latencydemo/internal/trial/role",
		"latencydemo/internal/trial/target", "latencydemo/internal/trial/usage"}},
	{path: "latencydemo/internal/trial/ranks", floor: assembly, quic: true, imports: []string{
		"broker/service", "internal/cli", "internal/host/sched", "internal/workload", "latencydemo/internal/cluster",
		"latencydemo/internal/measure/clock", "latencydemo/internal/trial/child", "latencydemo/internal/trial/plan",
		"latencydemo/internal/trial/role", "latencydemo/internal/trial/usage"}},
	{path: "latencydemo/internal/trial/judge", floor: assembly, quic: true, imports: []string{
		"internal/build", "internal/host", "internal/host/pause", "internal/link", "internal/runrecord",
		"internal/settings", "internal/transport", "internal/workload", "latencydemo/internal/cluster",
		"latencydemo/internal/measure", "latencydemo/internal/measure/hist", "latencydemo/internal/trial/plan",
		"latencydemo/internal/trial/ranks", "latencydemo/internal/trial/role"}},
	{path: "latencydemo/internal/trial", floor: assembly, quic: true, imports: []string{
		"internal/baton", "internal/cli", "internal/host", "internal/runrecord", "internal/subprocess", "internal/workload",
		"latencydemo/driver", "latencydemo/internal/measure", "latencydemo/internal/trial/child",
		"latencydemo/internal/trial/drive", "latencydemo/internal/trial/judge", "latencydemo/internal/trial/plan",
		"latencydemo/internal/trial/ranks", "latencydemo/internal/trial/role", "latencydemo/internal/trial/target",
		"latencydemo/internal/trial/usage"}},
	// Tests of the clients of other systems, in real trials.
	{path: "latencydemo/internal/trial/trialtest", floor: assembly, quic: true, imports: []string{
		"internal/runrecord", "internal/workload", "latencydemo/internal/trial", "latencydemo/internal/trial/plan",
		"latencydemo/internal/trial/target"}},
	{path: "latencydemo/driver/drivertest", floor: assembly, quic: true, imports: []string{
		"internal/host", "internal/link", "internal/racetest", "internal/runrecord", "internal/servertest", "internal/workload",
		"latencydemo/driver", "latencydemo/internal/trial/child", "latencydemo/internal/trial/plan",
		"latencydemo/internal/trial/trialtest"}},
	// The clients of other systems.
	{path: "latencydemo/systems/internal/disk", floor: assembly},
	{path: "latencydemo/systems/internal/clients", floor: assembly, imports: []string{"latencydemo/driver"}},
	{path: "latencydemo/systems/internal/systemtest", floor: assembly, quic: true, imports: []string{
		"internal/cli", "internal/runrecord", "internal/servertest", "internal/workload", "latencydemo/driver",
		"latencydemo/driver/drivertest", "latencydemo/internal/trial/plan", "latencydemo/internal/trial/trialtest"}},
	{path: "latencydemo/systems/nats", floor: assembly, imports: []string{
		"internal/quantity", "internal/runrecord", "internal/workload", "latencydemo/driver",
		"latencydemo/systems/internal/clients", "latencydemo/systems/internal/disk"}},
	{path: "latencydemo/systems/mqtt", floor: assembly, imports: []string{
		"internal/runrecord", "internal/workload", "latencydemo/driver", "latencydemo/systems/internal/clients"}},
	{path: "latencydemo/systems/redis", floor: assembly, imports: []string{
		"internal/runrecord", "internal/workload", "latencydemo/driver", "latencydemo/systems/internal/clients"}},
	{path: "latencydemo/systems/kafka", floor: assembly, imports: []string{
		"internal/quantity", "latencydemo/driver", "latencydemo/systems/internal/clients",
		"latencydemo/systems/internal/disk"}},
	{path: "latencydemo/systems/rabbitmq", floor: assembly, imports: []string{
		"internal/host", "internal/quantity", "latencydemo/driver", "latencydemo/systems/internal/clients",
		"latencydemo/systems/internal/disk"}},
	{path: "latencydemo/systems", floor: assembly, imports: []string{
		"latencydemo/systems/kafka", "latencydemo/systems/mqtt", "latencydemo/systems/nats", "latencydemo/systems/rabbitmq",
		"latencydemo/systems/redis"}},
	// Runs many trials, for grids, pairs and repeats. It starts the latencydemo binary, and links none of the code that
	// latencydemo measures.
	{path: "internal/session/builds", floor: ground, imports: []string{
		"internal/deployment", "internal/build", "internal/cli", "internal/git", "internal/runrecord", "internal/subprocess", "internal/workload"}},
	{path: "internal/session", floor: ground, imports: []string{
		"internal/baton", "internal/deployment", "internal/build", "internal/cli", "internal/host", "internal/host/lock", "internal/host/sched",
		"internal/runrecord", "internal/session/builds", "internal/subprocess", "internal/verdict", "internal/workload",
		"internal/git", "internal/workload/grid"}},
	{path: "internal/session/lookup", floor: ground, imports: []string{"internal/git", "internal/runrecord"}},
	{path: "internal/session/design", floor: ground, imports: []string{
		"internal/host", "internal/runrecord", "internal/session", "internal/verdict"}},
	{path: "internal/verdict", floor: ground, imports: []string{"internal/stat", "internal/runrecord", "internal/workload"}},
	// Reads the file of a gate and writes its verdict. matrix uses it after measuring, and analysis to judge a session
	// again.
	{path: "internal/gate", floor: ground, imports: []string{"internal/deployment", "internal/cells", "internal/explain",
		"internal/verdict", "internal/runrecord", "internal/workload", "internal/workload/grid", "internal/settings"}},

	{path: "internal/deployment", floor: ground, imports: []string{"internal/cli", "internal/deployment/foreign", "internal/settings", "internal/subprocess"}},
	{path: "internal/deployment/foreign", floor: ground, imports: []string{"internal/cli", "internal/settings"}},

	// Keeps figures that pages quote and others can measure again. analysis makes claims, and matrix reproduces them.
	{path: "internal/claim", floor: ground, imports: []string{
		"internal/cells", "internal/gate", "internal/runrecord", "internal/stat", "internal/verdict", "internal/workload"}},

	{path: "broker/brokerd", floor: mains, quic: true, imports: []string{
		"broker/metrics", "broker/service", "internal/build", "internal/cli", "internal/host/sched", "internal/settings"}},
	{path: "latencydemo/internal/exit", floor: mains, imports: []string{"internal/cli"}},
	{path: "latencydemo/internal/summary", floor: mains, imports: []string{
		"internal/cells", "internal/cells/hist", "internal/cli", "internal/host", "internal/runrecord",
		"internal/settings", "internal/workload"}},
	{path: "latencydemo/internal/options", floor: mains, quic: true, imports: []string{
		"internal/workload/omb", "internal/build", "internal/cli", "internal/host/lock", "internal/runrecord", "internal/secret",
		"internal/session", "internal/settings", "internal/workload",
		"latencydemo/internal/cluster", "latencydemo/internal/summary", "latencydemo/driver",
		"latencydemo/internal/trial/judge", "latencydemo/internal/trial/plan", "presets",
		"internal/deployment"}},
	{path: "latencydemo/internal/series", floor: mains, quic: true, imports: []string{
		"internal/cells", "internal/cli", "internal/runrecord", "internal/session", "internal/session/design",
		"internal/stat", "internal/verdict", "internal/workload", "internal/workload/grid", "latencydemo/internal/exit",
		"latencydemo/internal/options", "latencydemo/internal/summary", "latencydemo/internal/trial",
		"latencydemo/internal/trial/judge", "latencydemo/internal/trial/plan"}},
	{path: "latencydemo/internal/calibrate", floor: mains, quic: true, imports: []string{
		"internal/cli", "internal/host/lock", "internal/runrecord", "internal/workload", "latencydemo/internal/exit",
		"latencydemo/internal/options", "latencydemo/internal/summary", "latencydemo/internal/trial",
		"latencydemo/internal/trial/plan", "latencydemo/internal/trial/target"}},
	{path: "latencydemo/internal/capacity", floor: mains, quic: true, imports: []string{
		"internal/session/lookup",
		"internal/workload/omb", "internal/cli", "internal/runrecord", "internal/session", "internal/session/builds", "internal/session/design",
		"internal/settings", "internal/workload", "internal/workload/grid", "latencydemo/internal/exit",
		"latencydemo/internal/options", "latencydemo/internal/summary", "latencydemo/internal/trial/plan",
		"latencydemo/internal/trial/target", "presets",
		"internal/deployment", "latencydemo/internal/trial"}},
	{path: "latencydemo", floor: mains, quic: true, imports: []string{"latencydemo/bench"}},
	{path: "latencydemo/bench", floor: mains, quic: true, imports: []string{
		"internal/cli", "internal/host/sched", "internal/secret", "internal/session", "internal/workload",
		"latencydemo/internal/calibrate", "latencydemo/internal/capacity", "latencydemo/internal/exit",
		"latencydemo/internal/options", "latencydemo/internal/series", "latencydemo/internal/trial/child",
		"latencydemo/internal/trial/plan", "latencydemo/internal/trial/ranks", "latencydemo/internal/trial/target",
		"latencydemo/systems",
		"latencydemo/internal/trial"}},
	{path: "matrix/internal/cmd", floor: mains, imports: []string{
		"latencydemo/driver",
		"internal/deployment", "internal/session/builds", "internal/subprocess",
		"internal/cells", "internal/cells/table", "internal/cli", "internal/runrecord", "internal/session",
		"internal/settings", "internal/workload", "internal/workload/grid", "presets"}},
	{path: "matrix/internal/sessions", floor: mains, imports: []string{
		"internal/session/lookup", "internal/workload",
		"internal/cli", "internal/runrecord", "internal/session", "internal/settings", "matrix/internal/cmd"}},
	{path: "matrix/internal/run", floor: mains, imports: []string{
		"internal/session/lookup",
		"internal/deployment", "internal/cli", "internal/runrecord", "internal/session", "internal/session/builds", "internal/session/design",
		"internal/workload", "internal/workload/grid", "matrix/internal/cmd", "presets"}},
	{path: "matrix/internal/ab", floor: mains, imports: []string{
		"internal/session/lookup",
		"internal/cputime", "internal/deployment", "internal/git", "internal/claim", "internal/cli", "internal/gate", "internal/host/lock", "internal/runrecord", "internal/session",
		"internal/session/builds", "internal/session/design", "internal/stat", "internal/verdict", "internal/workload",
		"internal/workload/grid", "matrix/internal/cmd", "presets"}},
	{path: "matrix/internal/bisect", floor: mains, imports: []string{
		"internal/deployment", "internal/cli", "internal/gate", "internal/runrecord", "internal/session/builds", "internal/verdict",
		"internal/workload", "matrix/internal/ab", "matrix/internal/cmd"}},
	{path: "matrix/internal/reproduce", floor: mains, imports: []string{
		"internal/claim", "internal/cli", "internal/gate", "internal/host", "internal/runrecord", "internal/session",
		"internal/session/builds", "internal/verdict", "matrix/internal/ab", "matrix/internal/cmd"}},
	{path: "matrix", floor: mains, imports: []string{
		"internal/build", "latencydemo/systems",
		"internal/cli", "internal/gate", "internal/settings", "matrix/internal/ab", "matrix/internal/bisect",
		"matrix/internal/cmd", "matrix/internal/reproduce", "matrix/internal/run", "matrix/internal/sessions"}},
	// Tests of matrix and analysis with real measurements. No package imports it.
	{path: "matrix/planted", floor: mains},
	// The parts of analysis. Each imports only those before it.
	{path: "analysis/internal/flat", floor: mains},
	{path: "analysis/internal/load", floor: mains, imports: []string{"internal/runrecord", "internal/session/lookup"}},
	{path: "analysis/internal/compare", floor: mains, imports: []string{
		"analysis/internal/flat", "internal/cells", "internal/gate", "internal/runrecord", "internal/stat",
		"internal/verdict", "internal/workload", "internal/workload/grid"}},
	{path: "analysis/internal/history", floor: mains, imports: []string{
		"analysis/internal/compare", "analysis/internal/flat", "internal/cells", "internal/gate", "internal/git",
		"internal/runrecord", "internal/stat", "internal/verdict", "internal/workload"}},
	{path: "analysis/internal/chart", floor: mains, imports: []string{
		"internal/cells", "internal/runrecord", "internal/workload"}},
	{path: "analysis/internal/aggregate", floor: mains, imports: []string{
		"analysis/internal/load", "internal/cells", "internal/runrecord", "internal/workload"}},
	{path: "analysis/internal/export", floor: mains, imports: []string{"internal/cells", "internal/runrecord", "internal/workload"}},
	{path: "analysis/internal/input", floor: mains, imports: []string{
		"internal/session/lookup",
		"analysis/internal/compare", "analysis/internal/load", "internal/cells", "internal/cli", "internal/gate",
		"internal/runrecord"}},
	{path: "analysis/internal/view", floor: mains, imports: []string{
		"analysis/internal/chart", "analysis/internal/compare", "analysis/internal/history", "analysis/internal/input",
		"analysis/internal/load", "internal/cells", "internal/cli", "internal/gate", "internal/runrecord", "internal/verdict", "internal/workload"}},
	{path: "analysis/internal/why", floor: mains, imports: []string{
		"analysis/internal/compare", "analysis/internal/input", "analysis/internal/load", "internal/cells", "internal/cli", "internal/explain", "internal/gate", "internal/runrecord", "internal/stat",
		"internal/workload", "internal/workload/grid"}},
	{path: "analysis/internal/report", floor: mains, imports: []string{
		"analysis/internal/chart", "analysis/internal/compare", "analysis/internal/input", "analysis/internal/load",
		"analysis/internal/view", "analysis/internal/why", "internal/cells", "internal/cli", "internal/explain",
		"internal/gate", "internal/runrecord", "internal/stat", "internal/verdict", "internal/workload", "internal/workload/grid"}},
	{path: "analysis", floor: mains, imports: []string{
		"internal/session/lookup",
		"internal/build",
		"analysis/internal/aggregate", "analysis/internal/chart", "analysis/internal/compare", "analysis/internal/export",
		"analysis/internal/flat", "analysis/internal/history", "analysis/internal/input", "analysis/internal/load",
		"analysis/internal/report", "analysis/internal/view", "analysis/internal/why", "internal/cells", "internal/cells/table",
		"internal/claim", "internal/cli", "internal/cputime", "internal/gate", "internal/runrecord", "internal/verdict", "internal/git"}},
}

// dependencyRules says which packages may import a dependency directly. Tests may import any.
var dependencyRules = []struct {
	prefix string
	only   []string
	why    string
}{
	{"github.com/spf13/pflag", []string{"internal/cli", "internal/deployment", "latencydemo/bench", "matrix", "analysis", "broker/brokerd",
		"matrix/internal/cmd", "matrix/internal/run", "matrix/internal/ab", "matrix/internal/bisect", "matrix/internal/reproduce",
		"matrix/internal/sessions", "latencydemo/internal/options", "latencydemo/internal/calibrate",
		"latencydemo/internal/capacity"}, "flags belong to commands"},
	{"gopkg.in/yaml.v3", []string{"internal/settings", "internal/workload/grid", "internal/workload/omb", "internal/gate",
		"internal/deployment", "internal/deployment/foreign", "presets"}, "settings, grids, workloads, gates, targets and profiles are the only YAML"},
	{"github.com/prometheus/", []string{"broker/metrics"}, "only brokerd exports metrics, and latencydemo must compile fast"},
	{"github.com/golang-jwt/", []string{"broker"}, "the broker checks tokens, nobody else"},
	{"golang.org/x/term", []string{"internal/display"}, "one package knows what a terminal is"},
	{"github.com/google/pprof", []string{"internal/cputime"}, "profiles are read in one place"},
	{"github.com/ianlancetaylor/demangle", []string{"internal/cputime"}, "profiles are read in one place"},
	{"github.com/nats-io/", []string{"latencydemo/systems/nats"}, "latencydemo must compile fast"},
	{"github.com/eclipse/", []string{"latencydemo/systems/mqtt"}, "latencydemo must compile fast"},
	{"github.com/twmb/", []string{"latencydemo/systems/kafka"}, "latencydemo must compile fast"},
	{"github.com/rabbitmq/", []string{"latencydemo/systems/rabbitmq"}, "latencydemo must compile fast"},
	{"github.com/redis/", []string{"latencydemo/systems/redis"}, "latencydemo must compile fast"},
	{"encoding/csv", []string{"internal/markup"}, "its writer keeps text from becoming a formula in a spreadsheet"},
	{"gonum.org/v1/plot", []string{"analysis/internal/chart"}, "pictures are drawn in one place"},
}

// sourceRules forbids certain code in a package, where a list of imports is too coarse.
var sourceRules = []struct {
	packages []string
	imports  []string // forbidden imports
	uses     []string // forbidden names; "os.*" is everything in os except its error values
	noGo     bool     // no go statement
	later    bool
	why      string
}{
	{
		packages: []string{"broker", "client", "internal/fifo",
			"broker/internal/chain", "broker/internal/shares", "broker/internal/cache", "broker/internal/frames"},
		imports: []string{"flag", "log", "os/exec", "os/signal", "path/filepath", "embed", "testing"},
		uses: []string{"os.*", "fmt.Print", "fmt.Printf", "fmt.Println",
			"slog.Default", "slog.SetDefault", "slog.Debug", "slog.Info", "slog.Warn", "slog.Error", "slog.Log"},
		why: "the system under test knows no flags, environment, files or global loggers: it has a Config",
	},
	{
		packages: []string{"internal/wire"},
		imports:  []string{"net", "time", "os", "sync", "context", "log/slog"},
		noGo:     true,
		why:      "wire is pure encoding: no sockets, clocks or goroutines",
	},
	{
		packages: []string{"internal/workload"},
		imports:  []string{"net", "os/exec", "log/slog"},
		noGo:     true,
		why:      "workload is data and arithmetic",
	},
	{
		packages: []string{"internal/stat", "internal/verdict"},
		imports:  []string{"net", "os", "os/exec", "log/slog"},
		noGo:     true,
		why:      "statistics are numbers in, numbers out",
	},
}

// topLevel lists the folders of the repository. The value is true for a folder that is planned and does not exist yet.
// Hidden folders belong to tools and are not checked.
var topLevel = map[string]bool{
	"analysis": false, "broker": false, "client": false, "docs": false, "internal": false, "latencydemo": false,
	"matrix": false, "presets": false, "results": false, "scripts": false,
}

func TestLayoutTopLevelFolders(t *testing.T) {
	found := map[string]bool{}
	for _, file := range repositoryFiles(t) {
		if top, _, below := strings.Cut(file, "/"); below && !strings.HasPrefix(top, ".") {
			found[top] = true
		}
	}
	for name := range found {
		later, known := topLevel[name]
		if !known {
			t.Errorf("folder %s/: the top-level folders are fixed: %v", name, slices.Sorted(maps.Keys(topLevel)))
		}
		if later {
			t.Errorf("folder %s/ has arrived: set its entry in topLevel to false, so that it is missed when it goes", name)
		}
	}
	for name, later := range topLevel {
		if !found[name] && !later {
			t.Errorf("folder %s/ is gone", name)
		}
	}
}

// TestLayoutPage checks that docs/contributing.md has a row for every package.
func TestLayoutPage(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("docs", "contributing.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range packageRules {
		folder := rule.path + "/"
		if !rule.later && !bytes.Contains(page, []byte("\n| `"+folder+"` |")) {
			t.Errorf("docs/contributing.md has no row for `%s`", folder)
		}
	}
}

func TestLayoutFoldersWithoutGo(t *testing.T) {
	var embeds []string
	for _, file := range repositoryFiles(t) {
		if path.Ext(file) != ".go" {
			continue
		}
		switch top, _, _ := strings.Cut(file, "/"); {
		case strings.HasPrefix(file, "scripts/kubernetes/"): // a module of its own, which only tests the files there
		case top == "scripts" || top == "results":
			t.Errorf("%s: %s/ holds no Go", file, top)
		case top == "presets" && !strings.HasSuffix(file, "_test.go"):
			embeds = append(embeds, file)
		}
	}
	if len(embeds) > 1 {
		t.Errorf("presets/ holds one file of Go, which embeds the YAML; got %v", embeds)
	}
}

func TestImports(t *testing.T) {
	rules := rulesByPath(t)
	for _, goos := range []string{"linux", "darwin"} {
		for _, p := range listPackages(t, goos) {
			rule, ok := rules[p.path]
			if !ok {
				t.Errorf("%s: package %s has no row in packageRules: say on which floor it stands and what it may import", goos, p.path)
				continue
			}
			for _, imported := range p.Imports {
				checkImport(t, rule, p.path, imported)
			}
			for _, imported := range slices.Concat(p.TestImports, p.XTestImports) {
				if below, ours := strings.CutPrefix(imported, module+"/"); ours && below != p.path {
					if target, ok := rules[below]; ok && target.floor > rule.floor {
						t.Errorf("%s: the tests of %s import %s, which stands above it", goos, p.path, below)
					}
				}
			}
			if i := slices.IndexFunc(p.Deps, isQUIC); i >= 0 && !rule.quic {
				t.Errorf("%s: %s links %s; only the system under test and what runs it do", goos, p.path, p.Deps[i])
			}
		}
	}
}

// checkImport checks one import of the package at from. It is not for imports of tests.
func checkImport(t *testing.T, rule packageRule, from, imported string) {
	t.Helper()
	if below, ours := strings.CutPrefix(imported, module+"/"); ours {
		if !slices.Contains(slices.Concat(rule.imports, forAll), below) {
			t.Errorf("%s imports %s; it may import %q", from, below, rule.imports)
		}
		return
	}
	for _, d := range dependencyRules {
		if strings.HasPrefix(imported, d.prefix) && !slices.Contains(d.only, from) {
			t.Errorf("%s imports %s; only %v may: %s", from, imported, d.only, d.why)
		}
	}
}

func TestImportsEveryRuleHasItsPackage(t *testing.T) {
	rules := rulesByPath(t)
	present := map[string]bool{}
	imported := map[string]bool{}
	for _, p := range listPackages(t, "linux") {
		if rule, ok := rules[p.path]; ok {
			present[rule.path] = true
		}
		for _, i := range p.Imports {
			imported[i] = true
		}
	}
	for _, rule := range packageRules {
		switch {
		case rule.later && present[rule.path]:
			t.Errorf("package %s has arrived: drop later from its row, so that it is missed when it goes", rule.path)
		case !rule.later && !present[rule.path]:
			t.Errorf("package %s is gone, and its rule guards nothing", rule.path)
		}
	}
	for _, d := range dependencyRules {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(imported)), func(i string) bool { return strings.HasPrefix(i, d.prefix) }) {
			t.Errorf("nothing imports %s any more, and its rule guards nothing", d.prefix)
		}
	}
}

// TestImportsNothingPointsUp checks packageRules itself. If a rule allowed an import from a higher floor, the other checks
// would be worthless.
func TestImportsNothingPointsUp(t *testing.T) {
	rules := rulesByPath(t)
	for _, rule := range packageRules {
		for _, allowed := range rule.imports {
			if target, ok := rules[allowed]; !ok {
				t.Errorf("the row of %s allows %s, which has no row", rule.path, allowed)
			} else if target.floor > rule.floor {
				t.Errorf("the row of %s allows %s, which stands above it", rule.path, allowed)
			}
		}
	}
}

func TestImportsSource(t *testing.T) {
	for _, rule := range sourceRules {
		for _, dir := range rule.packages {
			files, err := filepath.Glob(filepath.Join(filepath.FromSlash(dir), "*.go"))
			if err != nil {
				t.Fatal(err)
			}
			files = slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") })
			if len(files) == 0 && !rule.later {
				t.Errorf("%s is gone, and its rule guards nothing", dir)
			}
			for _, file := range files {
				for _, breach := range sourceBreaches(t, file, rule.imports, rule.uses, rule.noGo) {
					t.Errorf("%s: %s", breach, rule.why)
				}
			}
		}
	}
}

// sourceBreaches returns the places where a file breaks the given rules, as "file:line:column: what".
func sourceBreaches(t *testing.T, file string, imports, uses []string, noGo bool) []string {
	t.Helper()
	fset := token.NewFileSet()
	tree, err := parser.ParseFile(fset, file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var breaches []string
	report := func(pos token.Pos, format string, args ...any) {
		breaches = append(breaches, fmt.Sprintf("%s: %s", fset.Position(pos), fmt.Sprintf(format, args...)))
	}
	packages := map[string]string{} // name of the package in this file -> its own name
	for _, spec := range tree.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(imports, imported) {
			report(spec.Pos(), "imports %s", imported)
		}
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		packages[name] = path.Base(imported)
	}
	ast.Inspect(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			if noGo {
				report(n.Pos(), "starts a goroutine")
			}
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				name := packages[x.Name]
				all := slices.Contains(uses, name+".*") && !strings.HasPrefix(n.Sel.Name, "Err")
				if all || slices.Contains(uses, name+"."+n.Sel.Name) {
					report(n.Pos(), "uses %s.%s", name, n.Sel.Name)
				}
			}
		}
		return true
	})
	return breaches
}

// TestLayoutSleeps checks that tests call time.Sleep only in the fake time of testing/synctest. In real time, a test must
// wait for an event instead. If one file of a package uses synctest, all tests of the package may sleep.
func TestLayoutSleeps(t *testing.T) {
	bubbles := map[string]bool{}
	var tests []string
	for _, file := range repositoryFiles(t) {
		if !strings.HasSuffix(file, ".go") {
			continue
		}
		if len(sourceBreaches(t, file, []string{"testing/synctest"}, nil, false)) > 0 {
			bubbles[path.Dir(file)] = true
		}
		if strings.HasSuffix(file, "_test.go") {
			tests = append(tests, file)
		}
	}
	for _, file := range tests {
		if bubbles[path.Dir(file)] {
			continue
		}
		for _, breach := range sourceBreaches(t, file, nil, []string{"time.Sleep"}, false) {
			t.Errorf("%s outside testing/synctest: wait for the event", breach)
		}
	}
}

// TestImportsSourceSees checks that sourceBreaches finds each kind of breach in a file made for this.
func TestImportsSourceSees(t *testing.T) {
	file := filepath.Join(t.TempDir(), "planted.go")
	const planted = `package planted
import (
	"time"
	stdos "os"
	"log/slog"
)
var _ = stdos.ErrDeadlineExceeded
var home = stdos.Getenv("HOME")
func f() { go slog.Info(time.Now().String()) }
`
	if err := os.WriteFile(file, []byte(planted), 0o600); err != nil {
		t.Fatal(err)
	}
	got := sourceBreaches(t, file, []string{"time"}, []string{"os.*", "slog.Info"}, true)
	want := []string{":3:2: imports time", ":8:12: uses os.Getenv", ":9:12: starts a goroutine", ":9:15: uses slog.Info"}
	if len(got) != len(want) {
		t.Fatalf("sourceBreaches = %q, want %q", got, want)
	}
	for i := range want {
		if !strings.HasSuffix(got[i], want[i]) {
			t.Errorf("breach %d = %q, want %q", i, got[i], want[i])
		}
	}
}

// listedPackage holds the fields of go list's output that the tests need.
type listedPackage struct {
	path                                     string // below the module
	Name, ImportPath                         string
	Imports, TestImports, XTestImports, Deps []string
}

// listPackages returns every package of the module, as go list sees it for the system goos.
func listPackages(t *testing.T, goos string) []listedPackage {
	t.Helper()
	// Turn off optimization profiles. With them, go list names some packages twice.
	cmd := exec.CommandContext(t.Context(), "go", "list", "-json=Name,ImportPath,Imports,TestImports,XTestImports,Deps", "./...")
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH=arm64", "CGO_ENABLED=0")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list for %s: %v\n%s", goos, err, stderr.Bytes())
	}
	var packages []listedPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listedPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("go list for %s: %v", goos, err)
		}
		p.path = strings.TrimPrefix(p.ImportPath, module+"/")
		packages = append(packages, p)
	}
	if len(packages) == 0 {
		t.Fatalf("go list for %s names no package", goos)
	}
	return packages
}

func rulesByPath(t *testing.T) map[string]packageRule {
	t.Helper()
	rules := map[string]packageRule{}
	for _, rule := range packageRules {
		if _, twice := rules[rule.path]; twice {
			t.Fatalf("packageRules has two rows for %s", rule.path)
		}
		rules[rule.path] = rule
	}
	return rules
}

func isQUIC(importPath string) bool { return strings.HasPrefix(importPath, "github.com/quic-go/") }

// repositoryFiles returns the paths of the repository's files, with slashes. It includes new files, but not the ones that
// git ignores. Outside a checkout it returns all files that are not in hidden folders.
func repositoryFiles(t *testing.T) []string {
	t.Helper()
	if _, err := os.Stat(".git"); err == nil {
		out, err := exec.CommandContext(t.Context(), "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
		if err != nil {
			t.Fatalf("git ls-files: %v", err)
		}
		files := strings.Split(strings.TrimRight(string(out), "\x00"), "\x00")
		// git also lists files that were deleted, if they are still in its index.
		return slices.DeleteFunc(files, func(f string) bool { _, err := os.Lstat(f); return err != nil })
	}
	var files []string
	err := filepath.WalkDir(".", func(p string, d os.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case p != "." && strings.HasPrefix(d.Name(), ".") && d.IsDir():
			return filepath.SkipDir
		case !d.IsDir():
			files = append(files, filepath.ToSlash(p))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
