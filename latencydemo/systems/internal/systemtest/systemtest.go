// Package systemtest runs small trials on servers that the tests of the drivers have started.
package systemtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// Main is drivertest.Main with a PATH that has the servers: scripts/tool puts nats-server into .bin, and Debian puts
// mosquitto where only root's PATH has it. root is the way from the test's package to the top of the repository.
func Main(m *testing.M, root string) int {
	bin, err := filepath.Abs(filepath.Join(root, ".bin"))
	if err == nil {
		err = os.Setenv("PATH", os.Getenv("PATH")+":"+bin+":/usr/sbin")
	}
	if err != nil {
		panic(err)
	}
	racetest.EndAtOnce()
	return drivertest.Main(m)
}

// Read returns the content of a file.
func Read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// Reach runs a short trial on s, with its authority, its client certificate and its password. edit may change that.
func Reach(t *testing.T, s *servertest.Server, c workload.Case, edit func(*runplan.Spec)) (*runrecord.Record, error) {
	t.Helper()
	c.Topology = workload.TopologyExternal
	return trialtest.Try(t.Context(), c, func(spec *runplan.Spec) {
		spec.Sizes.Total, spec.Sizes.Warmup = 20, 0
		spec.External = &runplan.External{Addr: s.Addr, Stream: "latency"}
		spec.Login = runplan.Login{
			CAPEM: Read(t, s.CAFile), CertPEM: Read(t, s.CertFile), KeyPEM: Read(t, s.KeyFile),
			Token: servertest.User + ":" + servertest.Password,
		}
		if edit != nil {
			edit(spec)
		}
	})
}

// MustReach is like Reach for a trial that must deliver everything.
func MustReach(t *testing.T, s *servertest.Server, c workload.Case, edit func(*runplan.Spec)) *runrecord.Record {
	t.Helper()
	r, err := Reach(t, s, c, edit)
	if err != nil {
		t.Fatal(err)
	}
	trialtest.MustBeComplete(t, r)
	return r
}

// TryOn runs a small trial on a running server without TLS. token is USER:PASSWORD, or empty.
func TryOn(t *testing.T, s *driver.Server, token string, c workload.Case) (*runrecord.Record, error) {
	t.Helper()
	c.Topology = workload.TopologyExternal
	if c.SystemSet == nil {
		c.SystemSet = map[string]string{}
	}
	c.SystemSet["tls"] = "off"
	return trialtest.Try(t.Context(), c, func(spec *runplan.Spec) {
		spec.Login.Token = token
		spec.External = &runplan.External{Addr: s.Addr, Tenant: "t1", Namespace: "default", Stream: "latency"}
		spec.Sizes.Total, spec.Sizes.Warmup = 200, 0
	})
}

// Check does what --check does on a running server without TLS.
func Check(t *testing.T, addr, token string, c workload.Case, edits ...func(*runplan.Spec)) error {
	t.Helper()
	c.Topology, c.SystemSet = workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet)
	spec := runplan.Spec{Case: c, External: &runplan.External{Addr: addr, Stream: runplan.OwnStream}, Login: runplan.Login{Token: token}}
	spec.AllowUnchecked = true // as in trialtest.Try
	for _, edit := range edits {
		edit(&spec)
	}
	_, err := run{onlyCheck: true}.play(t, spec)
	return err
}

// MustRunOn is like TryOn for a trial that must end with a record.
func MustRunOn(t *testing.T, s *driver.Server, token string, c workload.Case) *runrecord.Record {
	t.Helper()
	r, err := TryOn(t, s, token, c)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// WithStream names the stream of a trial, as --stream does.
func WithStream(name string) func(*runplan.Spec) {
	return func(spec *runplan.Spec) { spec.External.Stream, spec.External.StreamNamed = name, true }
}

// WantSettings checks settings of a record. Each is written as "VALUE, FROM".
func WantSettings(t *testing.T, r *runrecord.Record, want map[string]string) {
	t.Helper()
	for name, text := range want {
		if s := r.Config.System[name]; fmt.Sprintf("%v, %s", s.Value, s.From) != text {
			t.Errorf("%s is %+v, want %s", name, s, text)
		}
	}
}

// WantUsageError checks that err blames the user, with these parts of its text and its hint.
func WantUsageError(t *testing.T, err error, text, hint string) {
	t.Helper()
	usage, ok := errors.AsType[*cli.UsageError](err)
	if !ok || !strings.Contains(err.Error(), text) || !strings.Contains(usage.Hint, hint) {
		t.Errorf("error %v (%#v), want a usage error with %q and the hint %q", err, usage, text, hint)
	}
}
