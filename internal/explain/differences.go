package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/runrecord"
)

// Difference is a fact about the setup, such as a setting, the Go version or the kernel, that differs between the two sides
// of a benchmark comparison. Any such difference may explain a change in the results.
type Difference struct {
	Kind string `json:"kind"` // one of factKinds
	Name string `json:"name"`
	Base string `json:"base"` // value on the base side; "" if unset or unknown
	Head string `json:"head"` // value on the head side; "" if unset or unknown
}

// factKinds lists the kinds of fact in display order. A "case" fact is a workload parameter, such as the batch size.
var factKinds = []string{"case", "setting", "build", "machine"}

// differences compares the setup of the first trial (benchmark run) of each side.
func (t *Trials) differences() []Difference {
	if len(t.Base) == 0 || len(t.Head) == 0 {
		return nil
	}
	base, head := factsOf(t.Base[0]), factsOf(t.Head[0])
	all := maps.Clone(base)
	maps.Copy(all, head)
	var out []Difference
	for f := range all {
		if base[f] != head[f] {
			out = append(out, Difference{Kind: f.kind, Name: f.name, Base: base[f], Head: head[f]})
		}
	}
	slices.SortFunc(out, func(a, b Difference) int {
		return cmp.Or(slices.Index(factKinds, a.Kind)-slices.Index(factKinds, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return out
}

// unequalPromises describes how the delivery guarantees of the two systems differ, or returns "" if they match. base and
// head are the names of the sides.
func (t *Trials) unequalPromises(base, head string) string {
	if len(t.Base) == 0 || len(t.Head) == 0 {
		return ""
	}
	return runrecord.PromiseDifference(t.Base[0].PromiseAs(base), t.Head[0].PromiseAs(head))
}

type fact struct{ kind, name string }

// facts holds the formatted value of each known fact.
type facts map[fact]string

// set records a fact, unless value is nil or formats as "".
func (f facts) set(kind, name string, value any) {
	if number, ok := value.(float64); ok { // JSON numbers are float64; print them without an exponent
		value = strconv.FormatFloat(number, 'f', -1, 64)
	}
	if text := fmt.Sprint(value); value != nil && text != "" {
		f[fact{kind, name}] = text
	}
}

// factsOf extracts the setup of a trial from its record.
func factsOf(r *runrecord.Record) facts {
	f := facts{}
	for _, word := range strings.Fields(r.Case.Key) { // such as "batch=64 transport.gso=on"
		name, value, ok := strings.Cut(word, "=")
		isSetting := strings.ContainsRune(name, '.') // settings are read from r.Config below
		if ok && !isSetting {
			f.set("case", name, value)
		}
	}
	f.addSettings("broker", r.Config.Broker)
	f.addSettings("client", r.Config.Client)
	f.addSettings("transport", r.Config.Transport)
	f.addSettings("system", r.Config.System)
	for i := range r.Config.Sockets {
		s := &r.Config.Sockets[i]
		socket := s.Role + " socket: "
		f.set("setting", socket+"granted send buffer", deref(s.SendBufferBytes))
		f.set("setting", socket+"granted receive buffer", deref(s.RecvBufferBytes))
		f.set("setting", socket+"gso", deref(s.GSO))
		f.set("setting", socket+"gro", deref(s.GRO))
	}
	f.set("build", "go", r.Build.Go)
	f.set("build", "quic-go", deref(r.Build.QuicGo))
	f.set("build", "optimised by a profile", r.Build.PGO)
	f.set("build", "measuring code", deref(r.Build.BenchDigest))
	f.set("machine", "fingerprint", r.Host.Fingerprint)
	f.set("machine", "kept awake by", deref(r.Host.AwakeBy))
	if iface := r.Host.Interface; iface != nil {
		f.set("machine", "network interface", iface.Name)
		f.set("machine", "MTU of the network interface", iface.MTUBytes)
	}
	var machine map[string]any
	if json.Unmarshal(r.Host.Facts, &machine) == nil {
		for _, name := range []string{"kernel", "cpu", "cores", "gomaxprocs", "governor"} {
			f.set("machine", name, machine[name])
		}
		if sysctls, ok := machine["sysctls"].(map[string]any); ok {
			for name, value := range sysctls {
				f.set("machine", name, value)
			}
		}
	}
	return f
}

// ignoredSettings are not compared, because they differ in every trial or only name files.
var ignoredSettings = []string{
	"quic_bind", "metrics_bind", "tls_cert", "tls_key", "auth_jwks", "auth_token", "streams", "caches",
}

func (f facts) addSettings(component string, settings map[string]runrecord.Setting) {
	for name, s := range settings {
		if !slices.Contains(ignoredSettings, name) {
			f.set("setting", component+"."+name, s.Value)
		}
	}
}

// deref returns *v, or nil if v is nil.
func deref[T any](v *T) any {
	if v == nil {
		return nil
	}
	return *v
}
