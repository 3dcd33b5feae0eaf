package cputime

import (
	"bytes"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
)

func readPerfFile(t *testing.T, name string) (text []byte, p *ServerProfile) {
	t.Helper()
	text, err := os.ReadFile("testdata/perf/" + name + ".txt")
	if err == nil {
		p, err = ReadPerfScript(bytes.NewReader(text))
	}
	if err != nil {
		t.Fatal(err)
	}
	return text, p
}

func stored(t *testing.T, p *ServerProfile) *bytes.Reader {
	t.Helper()
	data, err := p.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return bytes.NewReader(data)
}

// The files are what perf 6.1 has printed for optimized programs. Only the one in Go has frame pointers.
func TestPerfChargesTheServersFunctions(t *testing.T) {
	for name, want := range map[string][]Spender{
		"c":        {{"spin", Server}, {"cp", Copies}, {"main", Server}},
		"rust":     {{"r::codec::checksum", Server}, {"r::codec::order", Server}, {"r::codec::order", Memory}, {"<r::Router<T> as r::Route>::route", Copies}},
		"go":       {{"main.checksum", Server}, {"main.send", Files}, {"main.publish", Copies}, {"", Scheduling}},
		"stripped": {{"[unknown in broker]", Server}, {"[unknown in broker]", Copies}},
	} {
		text, p := readPerfFile(t, name)
		costs, err := ReadCosts(stored(t, p))
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range want {
			if c := costs[s]; c == nil || c.CPU <= 0 || c.Line() != "" {
				t.Errorf("%s: cost of %v is %v, want time without a line, in %v", name, s, c, costs)
			}
		}
		for s := range costs {
			if hasAnyPrefix(s.Function, []string{"_", "core::", "time.", "runtime.", "syscall."}) {
				t.Errorf("%s: %s is charged, want its caller", name, s.Function)
			}
		}
		if got, want := p.Samples(), int64(bytes.Count(text, []byte("\n\n"))); got != want {
			t.Errorf("%s: %d samples, want %d", name, got, want)
		}
		if got := p.Stripped(); (got == "broker") != (name == "stripped") {
			t.Errorf("%s: Stripped() = %q", name, got)
		}
	}
}

// A server may use quic-go, or have a module named felix, and is no Felix for that.
func TestServerHasNoGroupsOfFelix(t *testing.T) {
	const text = "1000\n\t1 github.com/quic-go/quic-go.(*Conn).run (/srv/my (old) broker (deleted))\n\t2 runtime.goexit.abi0 (/srv/b)\n\n" +
		"1000\n\t3 felix/broker.publish (/srv/b)\n\t2 runtime.goexit.abi0 (/srv/b)\n"
	p, err := ReadPerfScript(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	var part bytes.Buffer
	_, _ = part.ReadFrom(stored(t, p))
	const parts = 100 // more than are merged at once
	joiner := Joiner{OfServer: true}
	for range parts {
		if err := joiner.Add(part.Bytes(), Span{}); err != nil {
			t.Fatal(err)
		}
	}
	if p, err = joiner.ServerProfile(); err != nil {
		t.Fatal(err)
	}
	var r Report
	if _, err := r.Add(Source{Name: "broker"}, stored(t, p)); err != nil {
		t.Fatal(err)
	}
	if got := r.Processes[0].ByGroup[Server].Samples; got != 2*parts || len(r.Groups()) != len(Groups)+1 {
		t.Errorf("%d samples in the server's code, rows %q; want all, in a row of their own", got, r.Groups())
	}
}

func TestPlainName(t *testing.T) {
	for symbol, want := range map[string]string{
		"_ZN1r5codec8checksum17h3267c5d5f245b503E":           "r::codec::checksum",
		"_ZN1r5codec8checksum17h3267c5d5f245b503E.llvm.1234": "r::codec::checksum",
		"r::codec::checksum::h3267c5d5f245b503":              "r::codec::checksum",
		"_RNvNtCs1234_7mycrate3foo3bar":                      "mycrate::foo::bar",
		"_ZN6broker6Router5routeEPKci":                       "broker::Router::route",
		"publish.part.0.isra.0":                              "publish",
		"publish.constprop.0.cold":                           "publish",
		"publish.cold":                                       "publish",
		"cfree@GLIBC_2.2.5":                                  "cfree",
		"runtime.nanotime1.abi0":                             "runtime.nanotime1",
		"main.(*server).run.func1":                           "main.(*server).run.func1",
	} {
		if got := plainName(symbol); got != want {
			t.Errorf("plainName(%q) = %q, want %q", symbol, got, want)
		}
	}
}

// Damaged output is refused, or gives a profile that can be read.
func TestDamagedPerfOutput(t *testing.T) {
	text, _ := readPerfFile(t, "c")
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		damaged := bytes.Clone(text[:random.IntN(len(text))+1])
		damaged[random.IntN(len(damaged))] = "\n\t ()[/0f"[random.IntN(9)]
		if p, err := ReadPerfScript(bytes.NewReader(damaged)); err == nil {
			if _, err := ReadCosts(stored(t, p)); err != nil {
				t.Fatalf("%v, from:\n%s", err, damaged)
			}
		}
	}
}
