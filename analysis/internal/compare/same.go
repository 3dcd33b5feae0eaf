package compare

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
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
	otherServer := func(m Matched) bool {
		return !sameServer(m.Base, base.Session.MemberWith(m.Base.Key), head.Session.MemberWith(m.Head.Key))
	}
	return maps.Equal(socketsOf(base, matched), socketsOf(head, matched)) && !slices.ContainsFunc(matched, otherServer)
}

// sameServer reports whether two sessions with one bench are known to have started the same server for a case, in the same way.
func sameServer(c *bycase.MeasuredCase, a, b *store.Session) bool {
	if a.KeepServer != b.KeepServer || !slices.Equal(a.Launch, b.Launch) {
		return false
	}
	if isPartOfBench := c.Case.System == workload.SystemFelix && c.Case.Topology != workload.TopologyExternal; isPartOfBench {
		return true
	}
	// Without a command that builds it, a server need not stem from the files beside it.
	target := targetOf(a)
	sameFiles := a.Server != nil && b.Server != nil && len(a.Server.Trees) > 0 && slices.Equal(a.Server.Trees, b.Server.Trees)
	isWhole := !secret.HidesSetting(target.Serve + " " + target.Build)
	return sameFiles && target.Build != "" && isWhole && reflect.DeepEqual(target, targetOf(b))
}

// socket is what the settings of a role's sockets have come to on the machine.
type socket struct {
	role          string
	gso, gro      bool
	send, receive int
}

func socketsOf(s Side, matched []Matched) map[socket]bool {
	sockets := map[socket]bool{}
	if s.Records == nil {
		return sockets
	}
	records, _ := s.Records() // the cells came from the same file
	for _, r := range records {
		if !slices.ContainsFunc(matched, func(m Matched) bool { return m.Base.Key == r.Case.Key }) {
			continue
		}
		for _, k := range r.Config.Sockets {
			gso, gro := optional.OrZero(k.GSO), optional.OrZero(k.GRO)
			sockets[socket{k.Role, gso, gro, optional.OrZero(k.SendBufferBytes), optional.OrZero(k.RecvBufferBytes)}] = true
		}
	}
	return sockets
}

// targetOf returns the description of the user's server, which is empty if the session has none that can be read.
func targetOf(s *store.Session) (t deployment.Target) {
	if text, err := os.ReadFile(filepath.Join(s.Dir, store.TargetFile)); err != nil || json.Unmarshal(text, &t) != nil {
		return deployment.Target{}
	}
	t.Setup = secret.Seal(t.Setup)
	return t
}
