//go:build unix

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// A change to the measuring code must neither hide a regression, nor let a client pass that was not measured.
func TestABUsesOneBench(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	const (
		benchFile, clientFile = "latencydemo/main.go", "client/client.go"

		bench      = "package main\n\nimport (\n\t\"felix/broker\"\n\t_ \"felix/client\"\n)\n\nfunc main() { broker.Run() }\n"
		slowClient = "package client\n\nimport \"os\"\n\nfunc init() { os.Setenv(\"FAKE_AB\", \"all:slow\") }\n"
		grafted    = "base was built with the benchmark harness of head"
		brokers    = "the latencydemo of head measured the broker of each arm"
	)
	type files = map[string]string
	// This bench does not build with the broker of base.
	newAPI := func(more files) files {
		more["broker/new.go"] = "package broker\n\nfunc New() {}\n"
		more[benchFile] = strings.Replace(bench, "broker.Run()", "broker.New(); broker.Run()", 1)
		return more
	}
	for _, tt := range []struct {
		name      string
		change    files
		fake      string
		committed bool
		code      int
		want      string
	}{
		{"only a comment", files{benchFile: "// c\n" + bench}, "none", true, 0, "the binaries of base and head are equal"},
		{"and a slow broker", files{benchFile: "// c\n" + bench, fakeBrokerFile: fakeProgram("all:slow")}, "none", true, 1, grafted},
		{"and a slow client", files{"latencydemo/new.go": "package main\n", clientFile: slowClient}, "none", false, 1, grafted},
		{"new API", newAPI(files{}), "none", true, 0, brokers},
		{"new API, slow broker", newAPI(files{clientFile: "// c\npackage client\n"}), "head:slow", false, 1, brokers},
		{"new API, slow client", newAPI(files{clientFile: slowClient}), "none", true, 3, "the client may have changed"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB="+tt.fake)
			gateName, session := b.gateFile(oneCell), filepath.Join(t.TempDir(), "s")
			r := newRepo(b)
			for name, text := range (files{
				benchFile: bench, clientFile: "package client\n", fakeBrokerFile: fakeProgram(""), "broker/brokerd/main.go": fakeBench,
			}) {
				r.write(name, text)
			}
			r.commit("base")
			for name, text := range tt.change {
				r.write(name, text)
			}
			args := []string{"ab", "--cooldown", "0", "--sentinel", "0", "--gate", gateName, "--session-dir", session, "--no-explain", "base"}
			if tt.committed {
				r.commit("head")
				args = append(args, "head")
			}
			for _, args := range [][]string{args, {"ab", "--resume", session, "--no-explain"}} {
				if code, stdout, stderr := b.call(append(args, "-v")...); code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
					t.Fatalf("%q: exit code %d, want %d and %q:\n%s%s", args, code, tt.code, tt.want, stdout, stderr)
				}
			}
		})
	}
}

// Every step of a bisection must have one bench too. The bench of one commit measures everything as slow.
func TestBisectUsesOneBench(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	gateName := b.gateFile(oneCell)
	r := newRepo(b)
	r.write(fakeBrokerFile, fakeProgram(""))
	r.commit("good")
	r.write("latencydemo/slow.go", "package main\n\nimport \"os\"\n\nfunc init() { os.Setenv(\"FAKE_AB\", \"all:slow\") }\n")
	r.commit("bench")
	r.git("rm", "-q", "latencydemo/slow.go")
	r.write("latencydemo/main.go", "// c\n"+fakeBench)
	r.write(fakeBrokerFile, fakeProgram("all:slow"))
	r.commit("culprit")
	code, stdout, stderr := b.ab("bisect", "good", "culprit", "--gate", gateName, "--no-explain")
	if answer, _, _ := strings.Cut(stdout, "\n"); code != 0 || !strings.HasSuffix(answer, " culprit") {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
}
