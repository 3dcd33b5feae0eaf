package compare

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Server is what an arm has measured: a build with its settings.
type Server struct {
	Build Build
	Set   []string // what the user has set for this arm, sorted

	cell *bycase.MeasuredCase
}

// Build identifies a server's program, and how it is started. The version of Go is no part of it, because matrix ab builds both
// arms with that of the day.
type Build struct {
	name string // the commit, or what stands in for it; "" if nothing does

	pgo, brokerOnly            bool
	flags                      string
	serve, setup, dir, address string
}

// buildOf returns the build of an arm.
func buildOf(s *store.Session, x *gate.Experiment, arm int, c *bycase.MeasuredCase) Build {
	a := &x.Arms[arm]
	target := optional.OrZero(a.Target)
	b := Build{serve: a.Identity, setup: secret.Seal(target.Setup), address: target.Broker}
	if a.Identity == "" {
		b.serve = secret.Identity(a.Serve)
	}
	commit := store.Revision{Commit: optional.OrZero(a.Build.Commit)}.Short()
	switch isFelix := c.Case.System == workload.SystemFelix && a.Serve == "" && !target.Running(); {
	case a.Identity == "" && secret.HidesSetting(a.Serve), slices.ContainsFunc(a.Set, secret.HidesLevel):
	case a.ServeDir != "": // built from a commit of another repository
		b.name = commit
	case isFelix:
		b.pgo, b.brokerOnly, b.flags = a.Build.PGO, x.Bench == gate.BenchHead, strings.Join(a.Build.DistortingFlags(), "+")
		// The measuring code of head makes the tree of base dirty, and another one whenever that code changes.
		if clean := !optional.OrZero(a.Build.Dirty) || arm == 0 && x.BenchInBase; clean {
			b.name = commit
		}
		if digest := optional.OrZero(cmp.Or(a.Build.TreeDigest, a.Build.BinarySHA256)); b.name == "" && digest != "" {
			b.name = "build " + phrase.ShortHash(digest)
		}
	case target.Build == "":
		b.name, b.dir = optional.OrZero(c.Versions.Server), target.Dir()
	case s.Server != nil && !s.Server.Dirty && target.Dir() == optional.OrZero(x.Arms[1].Target).Dir():
		b.name = s.Server.Short() // a server that is built where it lies can change and keep its version
	}
	return b
}

func serverOf(s *store.Session, x *gate.Experiment, arm int, c *bycase.MeasuredCase) Server {
	set := slices.Sorted(slices.Values(x.Arms[arm].MaskedSet()))
	if arm > 0 && x.Canary > 0 {
		set = append(set, "canary="+phrase.Percent(x.Canary)+"%")
	}
	return Server{Build: buildOf(s, x, arm, c), Set: set, cell: c}
}

// Known reports whether the session tells which build this is. If not, it is the same as no other.
func (s Server) Known() bool { return s.Build.name != "" }

// Same reports whether both are known to be the same build with the same settings.
func (s Server) Same(other Server) bool {
	if !s.Known() || s.Build != other.Build || !slices.Equal(s.Set, other.Set) {
		return false
	}
	a, b := s.cell, other.cell
	if a.N == 0 || b.N == 0 { // a trial that crashes does not tell its settings
		return true
	}
	return a.Case.SendWindow == b.Case.SendWindow && a.Lossless == b.Lossless && maps.Equal(a.Env, b.Env) && SameSettings(a.Config, b.Config)
}

// String returns a name such as "1a2b3c4d5 env.GOGC=200".
func (s Server) String() string {
	return strings.Join(slices.Concat(strings.Fields(cmp.Or(s.Build.name, "an unknown build")), s.Set), " ")
}

// WhyApart says why the ratios to two bases cannot be compared.
func WhyApart(from, to Server) string {
	if !from.Known() || !to.Known() {
		return "a session does not tell which build its base is"
	}
	next := to.String()
	if from.Build.name == to.Build.name && slices.Equal(from.Set, to.Set) {
		next += " built, started or set up otherwise"
	}
	return "the base changes from " + from.String() + " to " + next + ", and no session has enough pairs of both"
}

// SameSettings reports whether a and b agree on all settings that both contain. A setting that was
// added in a newer version therefore does not count as a change.
func SameSettings(a, b map[string]string) bool {
	for k, v := range a {
		if w, ok := b[k]; ok && v != w {
			return false
		}
	}
	return true
}
