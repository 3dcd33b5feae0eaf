package ranking

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	_ "felix/internal/testkit/hermetic"
	"felix/matrix/internal/ab"
)

func init() { // the drivers belong to the command
	for _, name := range []string{"alpha", "beta"} {
		traits := workload.Traits{Acks: workload.AcksOptional, Schemes: []workload.Scheme{{Name: name, Port: 1000}}}
		if _, err := workload.RegisterSystem(name, traits); err != nil {
			panic(err)
		}
	}
}

func labelsOf(args []string) ([]string, *options, error) {
	o, err := parse(args)
	if err != nil {
		return nil, nil, err
	}
	var labels []string
	for _, s := range o.servers {
		labels = append(labels, s.Name)
	}
	return labels, o, nil
}

func TestLabels(t *testing.T) {
	for args, want := range map[string]string{
		"alpha://h beta dir/staging.yml":             "alpha beta staging",
		"alpha://h:1 alpha://h:2 alpha://h":          "alpha-1 alpha-2 alpha-1000",
		"alpha://one alpha://two":                    "alpha-one alpha-two",
		"alpha://h ALPHA":                            "alpha-1000 alpha-started",
		"alpha alpha":                                "alpha-1 alpha-2",
		"alpha=beta://h alpha://h":                   "alpha alpha-1000",
		"a/s.yml b/s.yml s.json":                     "a-s b-s s.json",
		"h:1 h:2":                                    "h-1 h-2",
		"alpha://h?a=b new=alpha://u:p=q@h":          "server new",
		"a=alpha A=beta":                             "error: two servers have the label A",
		"a+b=alpha beta":                             "error: label \"a+b\"",
		"a= beta":                                    "error: a server is empty",
		"c2VjcmV0=@h:1 beta":                         "error: an argument has = before its credentials",
		"alpha betta":                                "error: betta is no file, and system \"betta\"",
		"alpha":                                      "error: want 2 to 12 servers",
		strings.Repeat("alpha ", maxServers+1):       "error: want 2 to 12 servers",
		"alpha beta --broker alpha://h":              "error: --broker describes one server",
		"alpha beta --token f":                       "error: --token is for URLs and target files",
		"alpha beta --limit p99<1ms --limit p50<1ms": "error: --limit p99<1ms, p50<1ms: a ranking by capacity takes one limit",
	} {
		labels, _, err := labelsOf(strings.Fields(args))
		if got := strings.Join(labels, " "); err == nil && got != want || err != nil && !strings.HasPrefix("error: "+err.Error(), want) {
			t.Errorf("%s: %q, %v; want %s", args, got, err, want)
		}
	}
}

func TestLevelsOfSet(t *testing.T) {
	for args, want := range map[string]string{
		"--set env.FSYNC=always,no --system alpha --serve x": "FSYNC=always FSYNC=no",
		"alpha://h --set system.a=1,2 --set acks=none,all":   "a=1,acks=none a=1,acks=all a=2,acks=none a=2,acks=all",
		"--set broker.a=1,2 --set client.a=3":                "broker.a=1 broker.a=2",
		"--set env.PW=hunter2,no,Hunter3 --set env.X=Secret": "PW=***1 PW=no PW=***2",
		"--set system.a=../x,.._X":                           "a=.._x a=.._X#2",
		"--set payload=1,2":                                  "error: --set payload: a ranking runs one load",
		"--set duration=1s,2s":                               "error: --set duration: a ranking runs one load",
		"--set env.A=1,2 --set rate=5":                       "error: --set rate: a ranking takes only settings",
		"--set system=alpha,beta":                            "error: --set system: a system is no setting",
		"--set env.A=1":                                      "error: --set: want a factor with several levels",
		"--set env.A":                                        "error: --set: want FACTOR=",
		"--set env.A=1,,2":                                   "error: --set env.A: a level is empty",
		"--set env.A=1,1":                                    "error: --set env.A: a level is empty or given twice",
		"--set env.A=1,2 --set env.A=3":                      "error: --set: env.A is set twice",
		"--set system.a=1,2 --system-set a=3":                "error: --system-set: --set sets system.a too",
		"--set env.A=1,2,3,4 --set env.B=1,2,3,4":            "error: --set: want at most 12 combinations of levels, not 16",
		"alpha beta --set env.A=1,2":                         "error: --set ranks the levels of one server",
		"alpha --serve x --set env.A=1,2":                    "error: --serve and an argument both describe the server",
	} {
		labels, _, err := labelsOf(strings.Fields(args))
		if got := strings.Join(labels, " "); err == nil && got != want || err != nil && !strings.HasPrefix("error: "+err.Error(), want) {
			t.Errorf("%s: %q, %v; want %s", args, got, err, want)
		}
	}
}

// Whatever the arguments, labels are distinct and fit for file names, and a password is in neither them nor the stored command.
func TestLabelsOfAnyArguments(t *testing.T) {
	const password = "hunter2x"
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	accepted := 0
	for range 500 {
		args := make([]string, minServers+random.IntN(4))
		for i := range args {
			args[i] = pick("alpha", "x/../é.yml", "a.yml", "b/a.yml", strings.Repeat("long", 9)+".yml",
				pick("alpha://", "beta://", "")+pick("", password+"@", "u:"+password+"@", "u:"+password+"=/@")+pick("h", "[::1]", "g.h")+pick(":1", ":2"))
			if random.IntN(8) == 0 {
				args[i] = pick("alpha=", "alpha-1=", "A=") + args[i]
			}
		}
		labels, o, err := labelsOf(args)
		if err != nil {
			continue
		}
		accepted++
		all := strings.ToLower(strings.Join(labels, " "))
		unfit := func(label string) bool { return !ab.ArmName.MatchString(label) || len(label) > maxLabel }
		distinct := len(slices.Compact(slices.Sorted(strings.FieldsSeq(all)))) == len(args)
		if !distinct || slices.ContainsFunc(labels, unfit) || strings.Contains(all+strings.Join(o.Args, " "), password) {
			t.Fatalf("%q: labels %q, command %q", args, labels, o.Args)
		}
	}
	if accepted < 250 {
		t.Errorf("only %d of 500 were accepted", accepted)
	}
}

func TestWhatRanksByCapacity(t *testing.T) {
	for flags, want := range map[string]bool{
		"": false, "--limit p99<5ms": true, "--slo p99=5ms --fanout 3": true, "--limit p99<5ms --rate 100": false,
		"--limit p99<5ms --load closed": false, "--limit delivered>1MB/s --batch 64": false,
	} {
		if o, err := parse(strings.Fields("alpha beta " + flags)); err != nil || o.byCapacity != want {
			t.Errorf("%s: %v, want by capacity: %v", flags, err, want)
		}
	}
}

func TestWhyDropped(t *testing.T) {
	for trials, want := range map[string]bool{"vvv": false, "xxx": false, "xxxx": true, "vxxxx": false, "xxxi": false, "vr": true} {
		var done []session.Done
		for _, letter := range trials { // valid, invalid, interrupted or refused
			r := &runrecord.Record{Valid: letter == 'v', Interrupted: letter == 'i'}
			if !r.Valid {
				r.Invalidate(finding.CodeGeneratorBound.Reason("too slow"))
			}
			done = append(done, session.Done{Record: r, Refused: letter == 'r'})
		}
		if why := whyDropped(done, false); (why != "") != want {
			t.Errorf("%s: %q, want dropped: %v", trials, why, want)
		}
	}
}
