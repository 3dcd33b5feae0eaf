//go:build unix && !race

package planted_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// A plant takes its size from a variable, so one build serves every size, and no build has to wait for a measurement. Both
// sides get the variable, and base has no code that reads it.
const (
	loopVariable   = "PLANTED_LOOP_US" // microseconds for each single small message
	copiesVariable = "PLANTED_COPIES"  // copies of each batch; may have a fraction
)

// goLoop needs the imports os, strconv and time.
const goLoop = `
func plantedSize(name string) float64 {
	size, _ := strconv.ParseFloat(os.Getenv(name), 64)
	return size
}

var loopTime = time.Duration(1000 * plantedSize("` + loopVariable + `"))

//go:noinline
func plantedLoop() {
	for began := time.Now(); time.Since(began) < loopTime; {
	}
}
`

// sized has all plants in Felix. Without a variable it is a harmless commit.
var sized = cause{
	name:  "sized",
	edits: slices.Concat([]edit{before("broker/stream.go", "s.published += uint64(b.count)", "planted(b)\n")}, mistakeEdits, blindEdits),
	added: map[string]string{
		"broker/mistakes.go": "matrix/planted/testdata/felix/mistakes.go",
		"client/mistakes.go": "matrix/planted/testdata/felix/client/mistakes.go",
		"broker/blind.go":    "matrix/planted/testdata/blind/broker/blind.go",
		"client/blind.go":    "matrix/planted/testdata/blind/client/blind.go",
	},
	helpers: `package broker

import (
	"os"
	"strconv"
	"time"
)
` + goLoop + `
var (
	copyCount = plantedSize("` + copiesVariable + `")
	scratch   [64 << 10]byte
)

func planted(b *batch) {
	switch {
	case loopTime > 0 && b.count == 1:
		plantedLoop()
	case copyCount > 0 && b.count > 1:
		plantedCopies(b.frame)
	}
}

//go:noinline
func plantedCopies(frame []byte) {
	for left := int(copyCount * float64(len(frame))); left > 0; {
		left -= copy(scratch[:min(left, len(scratch))], frame)
	}
}
`,
}

// smallBroker is another team's server. Its repository has the commits good and slow.
type smallBroker struct {
	source       string // the file that is edited, in a folder of testdata
	build, serve string
	edits        [][2]string // old and new text of the commit slow
}

var goBroker = &smallBroker{
	source: "server/broker.go", build: "go build -o broker *.go", serve: "./broker --port {port} --pprof {pprof}",
	edits: [][2]string{
		{"\t\"sync\"\n)\n", "\t\"sync\"\n\t\"os\"\n\t\"time\"\n)\n" + goLoop},
		{"payload []byte) {\n", "payload []byte) {\n\tif len(payload) < 1024 {\n\t\tplantedLoop()\n\t}\n"},
	},
}

// cBroker has neither frame pointers nor debugging information, and its loop spends its time in a library.
var cBroker = &smallBroker{
	source: "c/broker.c", build: "cc -O2 -o broker broker.c", serve: "./broker {port}",
	edits: [][2]string{
		{"static int publish(", `__attribute__((noinline)) static void planted_loop(void) {
  static double ns = -1;
  if (ns < 0) ns = getenv("` + loopVariable + `") ? 1000 * atof(getenv("` + loopVariable + `")) : 0;
  struct timespec began, now;
  clock_gettime(CLOCK_MONOTONIC, &began);
  do {
    for (volatile int i = 0; i < 50; i++) continue;
    clock_gettime(CLOCK_MONOTONIC, &now);
  } while ((now.tv_sec - began.tv_sec) * 1e9 + (now.tv_nsec - began.tv_nsec) < ns);
}

static int publish(`},
		{"  int receivers = 0;\n", "  int receivers = 0;\n  if (payload.len < 1024) planted_loop();\n"},
	},
}

// repository makes the broker's repository anew, builds its last commit, and returns its directory.
func (p *plantation) repository(b *smallBroker) string {
	p.Helper()
	dir := p.file("broker-in-" + filepath.Dir(b.source))
	source, err := os.ReadFile(filepath.Join("testdata", b.source))
	if err == nil {
		err = os.RemoveAll(dir)
	}
	if err == nil {
		err = os.CopyFS(dir, os.DirFS(filepath.Join("testdata", filepath.Dir(b.source))))
	}
	if err != nil {
		p.Fatal(err)
	}
	shell := func(script string) {
		cmd := exec.CommandContext(p.Context(), "sh", "-ec", script)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			p.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	commit := func(tag, text string) {
		p.write(filepath.Join(dir, filepath.Base(b.source)), text, 0o644)
		shell("git init -q; git add .; git -c user.name=planted -c user.email=planted@example.com -c commit.gpgsign=false " +
			"commit -qm " + tag + "; git tag " + tag)
	}
	text := string(source)
	commit("good", text)
	for _, e := range b.edits {
		if strings.Count(text, e[0]) != 1 {
			p.Fatalf("%s has %q %d times, want 1", b.source, e[0], strings.Count(text, e[0]))
		}
		text = strings.Replace(text, e[0], e[1], 1)
	}
	commit("slow", text)
	shell(b.build)
	return dir
}

// The plants of the bars must still fit their sources, and build.
func TestPlantsBuild(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	p := &plantation{T: t, dir: t.TempDir()}
	p.build(os.DevNull, "felix/broker/service", p.replaced(&sized))
	p.build(os.DevNull, "felix/client", p.replaced(&sized))
	p.buildWorkInStages()
	p.repository(goBroker)
	if _, err := exec.LookPath("cc"); err != nil {
		racetest.Missing(t, "cc")
	}
	p.repository(cBroker)
}
