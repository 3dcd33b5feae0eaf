package unvaried_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/unvaried"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

func TestVariedSettingsThatNobodyGot(t *testing.T) {
	const served, running = "--serve mosquitto", "--broker a:1"
	const felix, mqtt = workload.SystemFelix, workload.SystemMQTT
	for _, tt := range []struct {
		name       string
		system     workload.System
		base, head string // the server's flag, and the settings of the arm
		want       []string
	}{
		{"the server does not tell", mqtt, served + " system.cap=1", served + " system.cap=2", []string{"system.cap"}},
		{"one side has the default", mqtt, running, running + " system.cap=2", []string{"system.cap"}},
		{"beside a setting of the clients", mqtt, running + " system.qos=1", running + " system.qos=2 system.cap=2", []string{"system.cap"}},
		{"a setting of the clients", mqtt, running + " system.qos=1", running + " system.qos=2", nil},
		{"stated of both sides", mqtt, running + " system.cap=1", running + " system.cap=1", nil},
		{"stated of two servers", mqtt, running + " system.cap=1", "--broker b:1 system.cap=2", nil},
		{"passed in a variable", mqtt, served + " system.cap=1 env.CAP=1", served + " system.cap=2 env.CAP=2", nil},
		{"a variable and a running server", mqtt, running + " env.CAP=1", running + " env.CAP=2", []string{"env.CAP"}},
		{"a variable of the runtime", mqtt, running, running + " env.GOGC=50", nil},
		{"a variable of Felix's broker", felix, running, running + " env.FELIX_CORE_SHARDS=2", []string{"env.FELIX_CORE_SHARDS"}},
		{"a variable of Felix's transport", felix, running, running + " env.FELIX_RAW_SYSCALLS=off", nil},
		{"that variable and another system", mqtt, running, running + " env.FELIX_RAW_SYSCALLS=off", []string{"env.FELIX_RAW_SYSCALLS"}},
	} {
		reach := func(side string) unvaried.Reach {
			words := strings.Fields(side)
			r := &runrecord.Record{Command: words[:2]}
			r.Case.System, r.Case.SystemSet = tt.system, map[string]string{}
			r.Config.System = map[string]runrecord.Setting{"cap": {From: runrecord.AssumedPrefix + "flag --system-set"}, "qos": {From: "flag --system-set"}}
			for _, setting := range words[2:] {
				if setting, ofSystem := strings.CutPrefix(setting, "system."); ofSystem {
					name, value, _ := strings.Cut(setting, "=")
					r.Case.SystemSet[name] = value
				}
			}
			return unvaried.ReachOf(r, words[2:]...)
		}
		named := phrase.Each(unvaried.Unreached(reach(tt.base), reach(tt.head)), func(s string) string { return strings.Fields(s)[0] })
		if diff := cmp.Diff(strings.Join(tt.want, " "), strings.Join(named, " ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
