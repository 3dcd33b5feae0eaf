package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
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

	trait
}

// trait sets a setting apart that is more than a name with a value.
type trait struct {
	ofSocket bool   // the kernel has granted it, so it has no default
	offload  string // "GSO" or "GRO"
	isOff    bool   // head has no such offload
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
		names := slices.AppendSeq(slices.Collect(maps.Keys(base[kind])), maps.Keys(head[kind]))
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			if b, h := base[kind][name], head[kind][name]; b.text != h.text {
				out = append(out, Difference{Kind: kind, Name: name, Base: b.text, Head: h.text, trait: cmp.Or(h, b).trait})
			}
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
		switch {
		case d.Kind != settingFact || d.Base == "" || d.Head == "":
		case d.offload != "" && (d.ofSocket || d.isOff):
			clauses = append(clauses, d.offload+" is "+phrase.Either(d.isOff, "off", "on"))
		case d.offload == "" && !d.ofSocket:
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

// facts holds each known fact, by kind and name, such as "machine" and "kernel".
type facts map[string]map[string]fact

type fact struct {
	text string // the value
	trait
}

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
		var t trait
		if component == "transport" && slices.Contains(offloads, name) {
			t = trait{offload: strings.ToUpper(name), isOff: s.Value == "off"}
		}
		if !slices.Contains(ignoredSettings, name) {
			f.setWith(settingFact, component+"."+name, s.Value, t)
		}
	}
}

func (f facts) addSocket(s *runrecord.Socket) {
	set := func(name string, value any, t trait) {
		t.ofSocket = true
		f.setWith(settingFact, s.Role+" socket: "+name, value, t)
	}
	set("granted send buffer", optional.Any(s.SendBufferBytes), trait{})
	set("granted receive buffer", optional.Any(s.RecvBufferBytes), trait{})
	set("gso", optional.Any(s.GSO), trait{offload: "GSO", isOff: !optional.OrZero(s.GSO)})
	set("gro", optional.Any(s.GRO), trait{offload: "GRO", isOff: !optional.OrZero(s.GRO)})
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
func (f facts) set(kind, name string, value any) { f.setWith(kind, name, value, trait{}) }

func (f facts) setWith(kind, name string, value any, t trait) {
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
		f[kind][name] = fact{text, t}
	}
}
