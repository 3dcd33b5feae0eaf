package unvaried

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// The opposite of an unvaried difference is a setting that the user has varied, but that nobody got. Sides that differ only in such
// settings have run alike. If they also have different servers, the user has only stated how each of these is configured.

// Reach says which settings of the system and which variables a trial was given, and which of them nobody got.
type Reach struct {
	levels map[string]string // by factor, as system.NAME or env.NAME
	lost   map[string]bool
	server string // equal for the trials of one session that start their server alike, or use the same one
}

const systemPrefix = "system."

// ReachOf reads a record, and the settings of its arm as FACTOR=LEVEL.
func ReachOf(r *runrecord.Record, ofArm ...string) Reach {
	valueOf := func(flag string) string {
		if i := slices.Index(r.Command, flag); i >= 0 && i+1 < len(r.Command) {
			return r.Command[i+1]
		}
		return ""
	}
	server := []string{optional.OrZero(r.SessionID), r.Case.System.String(), string(r.Case.Setup), valueOf("--broker"), valueOf("--serve"), valueOf("--serve-dir")}
	reach := Reach{levels: map[string]string{}, lost: map[string]bool{}, server: strings.Join(server, "\n")}
	for name, level := range r.Case.SystemSet {
		reach.levels[systemPrefix+name], reach.lost[systemPrefix+name] = level, r.Config.System[name].Assumed()
	}
	for _, setting := range slices.Concat(phrase.Each(phrase.Assignments(r.Env), func(v string) string { return workload.VariablePrefix + v }), ofArm) {
		factor, level, _ := strings.Cut(setting, "=")
		if name, isVariable := strings.CutPrefix(factor, workload.VariablePrefix); isVariable {
			inCommand := r.Case.Fault.Run != "" || valueOf("--token-env") == name
			reach.levels[factor] = level
			reach.lost[factor] = valueOf("--broker") != "" && !inCommand && !clientsRead(name, r.Case.System)
		}
	}
	return reach
}

// ofRuntime matches the variables of Go, of its libraries, of the dynamic linker and of the bench.
var ofRuntime = regexp.MustCompile(`^(GO|QUIC_GO_|SSL_CERT_|LD_|LATENCYDEMO_|TMPDIR$)|(?i)_proxy$`)

// clientsRead reports whether the clients of a system may heed a variable.
func clientsRead(name string, system workload.System) bool {
	ofClients := func(k settings.Key) bool { return k.Env == name && k.Section != "broker" }
	return ofRuntime.MatchString(name) || system == workload.SystemFelix && slices.ContainsFunc(settings.Keys(), ofClients)
}

// Unreached returns a sentence for each setting or variable that is all in which two sides differ, with others of its kind, and that
// has reached neither the server nor the clients.
func Unreached(sides ...Reach) []string {
	found := map[string]bool{}
	var distinct []Reach
	for _, a := range sides {
		if slices.ContainsFunc(distinct, func(b Reach) bool { return a.server == b.server && maps.Equal(a.levels, b.levels) }) {
			continue
		}
		for _, b := range distinct {
			for _, factor := range a.lostAgainst(b) {
				found[factor] = true
			}
		}
		distinct = append(distinct, a)
	}
	return phrase.Each(slices.Sorted(maps.Keys(found)), func(factor string) string {
		return factor + " has reached neither the server nor the clients, because " + phrase.Either(strings.HasPrefix(factor, systemPrefix),
			"the bench does not configure your server: set it in the command or the configuration of each side's server",
			"a running server gets no variable and the clients do not read this one: start the server with --serve")
	})
}

// lostAgainst returns the factors in which the two differ and that nobody got. It returns none if their servers may differ.
func (a Reach) lostAgainst(b Reach) (lost []string) {
	for _, factor := range slices.Concat(slices.Collect(maps.Keys(a.levels)), slices.Collect(maps.Keys(b.levels))) {
		switch {
		case a.levels[factor] == b.levels[factor]:
		case a.server != b.server:
			return nil
		case a.lost[factor] || b.lost[factor]:
			lost = append(lost, factor)
		case !strings.HasPrefix(factor, systemPrefix): // the variable may configure the server
			return nil
		}
	}
	return lost
}
