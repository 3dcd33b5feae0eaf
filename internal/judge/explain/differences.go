package explain

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Difference is a fact about the setup, such as a setting, the Go version or the kernel, that
// differs between the two sides of a benchmark comparison. Any such difference may explain a change
// in the results.
type Difference struct {
	Kind string `json:"kind"` // one of factKinds
	Name string `json:"name"`
	Base string `json:"base"` // value on the base side; "" if unset or unknown
	Head string `json:"head"` // value on the head side; "" if unset or unknown
}

// The values of Difference.Kind.
const (
	caseFact    = "case" // a workload parameter, such as the batch size
	settingFact = "setting"
	buildFact   = "build"
	machineFact = "machine"
)

// factKinds lists the kinds of fact in display order.
var factKinds = []string{caseFact, settingFact, buildFact, machineFact}

// differences compares the setup of the first trial of each side.
func (t *Trials) differences() []Difference {
	if len(t.Base) == 0 || len(t.Head) == 0 {
		return nil
	}
	base, head := factsOf(t.Base[0]), factsOf(t.Head[0])
	if t.Base[0].Case.System == t.Head[0].Case.System {
		for _, change := range versionsOf(t.Base).ChangesTo(versionsOf(t.Head)) {
			base.set(buildFact, change.Of, change.From)
			head.set(buildFact, change.Of, change.To)
		}
	}
	if from, to := t.Base[0].HostID(), t.Head[0].HostID(); from.CPUModel != "" && to.CPUModel != "" {
		base.set(machineFact, "cpu model", from.CPUModel)
		head.set(machineFact, "cpu model", to.CPUModel)
	}
	var out []Difference
	for _, kind := range factKinds {
		for _, name := range slices.Sorted(slices.Values(casekey.Differing(casekey.KeyOf(base[kind]), casekey.KeyOf(head[kind])))) {
			out = append(out, Difference{Kind: kind, Name: name, Base: base[kind][name], Head: head[kind][name]})
		}
	}
	return out
}

// offloads are the settings that a socket reports too, which tells what a value such as "auto" has come to.
var offloads = []string{"gso", "gro"}

// ChangedSettings says what head has in each setting that differs from that of base, as "GSO is off". It leaves out those that
// only one side knows, and the buffers of sockets.
func (c *Case) ChangedSettings() (clauses []string) {
	for _, d := range c.SetupDifferences {
		_, ofSocket, isOfSocket := strings.Cut(d.Name, socketInfix)
		offload := strings.TrimPrefix(d.Name, "transport.")
		switch {
		case d.Kind != settingFact || d.Base == "" || d.Head == "":
		case isOfSocket && slices.Contains(offloads, ofSocket):
			clauses = append(clauses, strings.ToUpper(ofSocket)+" is "+phrase.Either(d.Head == "true", "on", "off"))
		case slices.Contains(offloads, offload) && d.Head == "off":
			clauses = append(clauses, strings.ToUpper(offload)+" is off")
		case !isOfSocket && !slices.Contains(offloads, offload):
			clauses = append(clauses, d.Name+" is "+d.Head)
		}
	}
	return phrase.Distinct(clauses)
}

// measuredAlike reports whether the ways in which the sides were measured allow a comparison of the metrics.
func (t *Trials) measuredAlike(metrics ...runrecord.Metric) bool {
	return unvaried.OtherMeasuring.Between(unvaried.SideOf("", t.Base), unvaried.SideOf("", t.Head), metrics...) == 0
}

// versionsOf returns the first versions of another system that the records know.
func versionsOf(records []*runrecord.Record) (versions runrecord.Versions) {
	for _, r := range records {
		versions = versions.Or(optional.OrZero(r.Versions))
	}
	return versions
}

// unequalPromises describes how the delivery guarantees of the two systems differ, or returns ""
// if they match. base and head are the names of the sides.
func (t *Trials) unequalPromises(base, head string) string {
	if len(t.Base) == 0 || len(t.Head) == 0 {
		return ""
	}
	return runrecord.PromiseDifference(t.Base[0].PromiseAs(base), t.Head[0].PromiseAs(head))
}

// facts holds the formatted value of each known fact, by kind and name, such as "machine" and "kernel".
type facts map[string]map[string]string

// factsOf extracts the setup of a trial from its record.
func factsOf(r *runrecord.Record) facts {
	f := caseFacts(r)
	f.addSettings("broker", r.Config.Broker)
	f.addSettings("client", r.Config.Client)
	f.addSettings("transport", r.Config.Transport)
	f.addSettings("system", r.Config.System)
	for i := range r.Config.Sockets {
		f.addSocket(&r.Config.Sockets[i])
	}
	f.addContainers(optional.OrZero(r.ServerSet))
	f.addBuild(&r.Build)
	f.addHost(&r.Host)
	return f
}

// caseFacts returns the parameters in the key of the case.
func caseFacts(r *runrecord.Record) facts {
	f := facts{caseFact: {}, settingFact: {}, buildFact: {}, machineFact: {}}
	for _, t := range casekey.ParseKey(r.Case.Key) {
		if !strings.Contains(t.Factor, ".") { // addSettings covers the settings
			f.set(caseFact, t.Factor, t.Level)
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
			f.set(settingFact, component+"."+name, s.Value)
		}
	}
}

// socketInfix is part of the name of every fact about a socket.
const socketInfix = " socket: "

func (f facts) addSocket(s *runrecord.Socket) {
	prefix := s.Role + socketInfix
	f.set(settingFact, prefix+"granted send buffer", optional.Any(s.SendBufferBytes))
	f.set(settingFact, prefix+"granted receive buffer", optional.Any(s.RecvBufferBytes))
	f.set(settingFact, prefix+"gso", optional.Any(s.GSO))
	f.set(settingFact, prefix+"gro", optional.Any(s.GRO))
}

func (f facts) addBuild(b *runrecord.Build) {
	f.set(buildFact, "go", b.Go)
	f.set(buildFact, "quic-go", optional.Any(b.QuicGo))
	f.set(buildFact, "optimised by a profile", b.PGO)
	f.set(buildFact, "benchmark harness", optional.Any(b.BenchDigest))
}

func (f facts) addHost(h *runrecord.Host) {
	f.set(machineFact, "fingerprint", h.Fingerprint)
	f.set(machineFact, "kept awake by", optional.Any(h.AwakeBy))
	if h.Interface != nil {
		f.set(machineFact, "network interface", h.Interface.Name)
		f.set(machineFact, "MTU of the network interface", h.Interface.MTUBytes)
	}

	var details map[string]any
	if err := json.Unmarshal(h.Facts, &details); err != nil {
		return // older records may have no h.Facts
	}
	for _, name := range []string{"kernel", "cpu", "cores", "gomaxprocs", "governor"} {
		f.set(machineFact, name, details[name])
	}
	if sysctls, ok := details["sysctls"].(map[string]any); ok {
		for name, value := range sysctls {
			f.set(machineFact, name, value)
		}
	}
}

// set records a fact, unless value is nil or formats as "".
func (f facts) set(kind, name string, value any) {
	var text string
	switch v := value.(type) {
	case nil:
		return
	case float64: // JSON numbers are float64; print them without an exponent
		text = strconv.FormatFloat(v, 'f', -1, 64)
	default:
		text = fmt.Sprint(v)
	}
	if text != "" {
		f[kind][name] = text
	}
}
