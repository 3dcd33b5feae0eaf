package main

import (
	"bytes"
	"html"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

func TestReportLeadsWithTheProfile(t *testing.T) {
	const function = "felix/broker.(*stream).publish"
	for name, tt := range map[string]struct {
		samples    []int64 // of each trial; 0 if its file is gone, and -1 if it is damaged
		want, lack []string
	}{
		"one run": {
			[]int64{1000},
			[]string{"The server spends 100 % of its CPU time on felix broker</h1>", "CPU time by purpose", "n=1000 samples", ">broker.(*stream).publish</text>"},
			[]string{"The top functions of the server"},
		},
		"trials add up":  {[]int64{600, -1, 600}, []string{"n=1200 samples, shares within 3 points, from 2 trials"}, nil},
		"an idle server": {[]int64{9}, []string{"No function has the 16 samples", "n=9 samples"}, []string{"The server spends"}},
		"only the record": {
			[]int64{0}, []string{"by CPU time, are often (50 %); n=107 samples"}, []string{"CPU time by purpose", "seldom ("},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := &store.Session{SessionID: sampleID(1, 0), Kind: store.SessionKindSingle, StartedAt: time.Unix(1, 0)}
			if err := store.WriteSession(filepath.Join(t.TempDir(), "profiled"), s); err != nil {
				t.Fatal(err)
			}
			for i, n := range tt.samples {
				r := sample{session: s.SessionID, id: sampleID(1, 1+i), trial: i + 1, build: sampleBuild(sampleTree, false), speed: 1, messages: 1500}.
					record(rand.New(rand.NewPCG(1, 1)))
				r.TopFunctions = &runrecord.TopFunctions{
					Samples: 107, Functions: []runrecord.FunctionShare{{Name: "often", Share: 0.486}, {Name: "seldom", Share: 0.019}},
				}
				if err := store.Append(s.RecordsPath(), r); err != nil {
					t.Fatal(err)
				}
				file := filepath.Join(s.RunDir(r.RunID), "broker.cpu.pprof")
				if n != 0 {
					writeCPU(t, file, function, n)
				}
				if n < 0 {
					if err := os.WriteFile(file, []byte("damaged"), 0o644); err != nil {
						t.Fatal(err)
					}
				}
			}
			var stdout, stderr bytes.Buffer
			if code := run([]string{"report", "--out", "-", s.Dir}, &stdout, &stderr); code != exitOK {
				t.Fatalf("exit code %d: %s", code, stderr.Bytes())
			}
			page := html.UnescapeString(stdout.String())
			for _, text := range tt.want {
				if !strings.Contains(page, text) {
					t.Errorf("the page lacks %q", text)
				}
			}
			for _, text := range tt.lack {
				if strings.Contains(page, text) {
					t.Errorf("the page has %q", text)
				}
			}
		})
	}
}
