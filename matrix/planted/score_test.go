//go:build unix && !race

package planted_test

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

const (
	mistakeVariable = "PLANTED_MISTAKE"

	leastEffect = 1.5 // how many times worse a mistake of the score must make its load
	effectPairs = 3
	maxMissed   = 2 // of the score's mistakes
)

// mistakeRow is a mistake, and where it is planted.
type mistakeRow struct {
	mistake
	inFelix bool
	scored  bool // if not, the gate must find it
	blind   bool // it is in blind_test.go

	serverFlags string // of testdata/server, on both sides
}

func (m mistakeRow) String() string {
	switch {
	case m.blind:
		return "blind/" + m.name
	case !m.scored:
		return "must/" + m.name
	case m.inFelix:
		return "felix/" + m.name
	}
	return "server/" + m.name
}

// mistakeRows returns those whose name matches with this prefix.
func mistakeRows(only *regexp.Regexp, prefix string) []mistakeRow {
	rows := []mistakeRow{globalLock}
	for _, m := range mustFind {
		rows = append(rows, mistakeRow{mistake: m, inFelix: true})
	}
	for _, m := range felixMistakes {
		rows = append(rows, mistakeRow{mistake: m, inFelix: true, scored: true})
	}
	for _, m := range serverMistakes {
		rows = append(rows, mistakeRow{mistake: m, scored: true})
	}
	rows = append(rows, blindRows()...)
	return slices.DeleteFunc(rows, func(m mistakeRow) bool { return !only.MatchString(prefix + m.String()) })
}

// bench returns the name of the latencydemo that measures the mistake, and the flags that name its server.
func (m mistakeRow) bench(p *plantation) (program string, flags []string) {
	if m.inFelix {
		return sized.program(), nil
	}
	return "latencydemo", []string{"--system", "redis", "--serve", p.serve(m.serverFlags)}
}

// score gives the default gate one try at each mistake. Both sides are one build, and only head has the variable.
func (p *plantation) score(rows []mistakeRow) {
	var tried, found []string
	for _, m := range rows {
		p.row("gate/"+m.String(), func(p *plantation) {
			if m.scored {
				tried = append(tried, m.name)
			}
			program, flags := m.bench(p)
			g := p.gate(m.name, append(flags, "--bin", p.file(program), "--head-set", "env."+mistakeVariable+"="+m.name, "--no-explain")...)
			fmt.Printf("%-20s %s\n", m, g)
			if slices.ContainsFunc(g.Faults, func(f verdict.Fault) bool { return len(f.Causes) > 0 }) {
				p.Errorf("a mistake must not cause a fault, such as a hang, which any gate would find: %s", g.session)
			} else if g.Outcome == verdict.Fail {
				found = append(found, m.name)
			} else if !m.scored {
				p.Errorf("the gate must fail: %s", g.session)
			}
		})
	}
	if n := len(tried); n > 0 {
		missed := slices.DeleteFunc(tried, func(name string) bool { return slices.Contains(found, name) })
		fmt.Printf("score: %d of %d mistakes fail the gate; missed: %s\n", n-len(missed), n, cmp.Or(strings.Join(missed, ", "), "none"))
		if len(missed) > maxMissed {
			p.Errorf("the gate may miss at most %d mistakes", maxMissed)
		}
	}
}

// showEffect measures the mistake's own load in pairs, without and with the mistake.
func (m mistakeRow) showEffect(p *plantation) {
	var ratios []float64
	invalid := 0
	for pair := range cmp.Or(*tries, effectPairs) {
		order := []string{"none", m.name}
		if pair%2 == 1 {
			slices.Reverse(order)
		}
		speed := map[string]float64{}
		for _, planted := range order {
			r := m.trial(*p, planted, pair)
			speed[planted] = m.metric.Speed(m.metric.Value(r))
			if !r.Valid { // as when the mistake keeps the server from following the rate
				invalid++
			}
		}
		ratios = append(ratios, speed["none"]/speed[m.name])
	}
	effect := stat.Median(ratios)
	fmt.Printf("%-20s %-10s %6.2f times worse (%.2f to %.2f, %d pairs, %d invalid trials)\n",
		m, m.metric.Label(), effect, slices.Min(ratios), slices.Max(ratios), len(ratios), invalid)
	if m.scored && effect < leastEffect {
		p.Errorf("want at least %v times with %s", leastEffect, m.load)
	}
}

// trial runs the mistake's load once, with this value of the variable. A mistake must not cause a fault.
func (m mistakeRow) trial(p plantation, planted string, pair int) *runrecord.Record {
	const defaults = "--duration 1s --warmup 200ms --cpus apart --allow-undersized "
	dir, name := p.session("effect-"+m.name), fmt.Sprint(pair+1, "-", planted)
	p.write(filepath.Join(dir, name+".json"), "", 0o644)
	p.env = []string{mistakeVariable + "=" + planted}
	program, flags := m.bench(&p)
	args := slices.Concat(flags, strings.Fields(defaults+m.load), []string{"--json", filepath.Join(dir, name+".json")})
	said, err := p.run(program, args...)
	p.write(filepath.Join(dir, name+".txt"), string(said), 0o644)
	if exitCode(p.T, err) > 1 {
		p.Fatalf("%s", said)
	}
	var r runrecord.Record
	p.readJSON(dir, name+".json", &r)
	if r.HasFault() || math.IsNaN(m.metric.Value(&r)) {
		p.Fatalf("with %s, want %s and no fault:\n%s", p.env[0], m.metric.Label(), said)
	}
	return &r
}

// The edits must still fit the broker, and each mistake must have its code. TestPlantsBuild compiles it.
func TestMistakesArePlanted(t *testing.T) {
	p := &plantation{T: t, dir: t.TempDir()}
	var felixFiles []string
	for _, file := range p.replaced(&sized) {
		felixFiles = append(felixFiles, file)
	}
	for _, m := range mistakeRows(regexp.MustCompile(""), "") {
		files := []string{"testdata/server/mistakes.go", "testdata/server/blind.go"}
		if m.inFelix {
			files = felixFiles
		}
		hasCode := func(file string) bool {
			text, err := os.ReadFile(file)
			return err == nil && strings.Contains(string(text), `"`+m.name+`"`)
		}
		if !slices.ContainsFunc(files, hasCode) {
			t.Errorf("%s is planted nowhere", m)
		}
	}
}
