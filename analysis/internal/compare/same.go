package compare

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
)

// Sameness says that the sides are the same program with the same settings, or returns "" if that is not known.
func (c *Comparison) Sameness() string {
	if !c.same {
		return ""
	}
	base, head := c.Names()
	return base + " and " + head + " are the same program with the same settings"
}

// sameProgram reports whether two sessions are known to have measured one program in one way. Arms differ on purpose.
func sameProgram(base, head Side, matched []Matched) bool {
	isPlain := func(s Side) bool { return s.Session != nil && s.Session.Kind != store.SessionKindAB }
	otherBench := func(m Matched) bool {
		a, b := StateOf(m.Base), StateOf(m.Head)
		sameCode := a.Binary != "" && a.Binary == b.Binary || a.Tree != "" && a.Tree == b.Tree
		return !sameCode || m.Base.Key != m.Head.Key
	}
	if !isPlain(base) || !isPlain(head) || len(differences(matched)) > 0 || slices.ContainsFunc(matched, otherBench) {
		return false
	}
	a, b := base.Session, head.Session
	if a.KeepServer != b.KeepServer || !slices.Equal(a.Launch, b.Launch) {
		return false
	}
	serverIsApart := func(m Matched) bool {
		return m.Base.Case.System != workload.SystemFelix || m.Base.Case.Topology == workload.TopologyExternal
	}
	if !slices.ContainsFunc(matched, serverIsApart) {
		return true
	}
	// Without a command that builds it, a server need not stem from the files beside it.
	target := targetOf(a)
	sameFiles := a.Server != nil && b.Server != nil && len(a.Server.Trees) > 0 && slices.Equal(a.Server.Trees, b.Server.Trees)
	return sameFiles && target.Build != "" && reflect.DeepEqual(target, targetOf(b))
}

// targetOf returns the description of the user's server, which is empty if the session has none that can be read.
func targetOf(s *store.Session) (t deployment.Target) {
	if text, err := os.ReadFile(filepath.Join(s.Dir, store.TargetFile)); err != nil || json.Unmarshal(text, &t) != nil {
		return deployment.Target{}
	}
	return t
}
