package main

import (
	"bytes"
	"encoding/csv"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	"golang.org/x/net/html"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// oddName would be a formula in a spreadsheet, links and other styles in Markdown, and an element in HTML. It has no
// spaces, at which names are split, and is a valid file name.
const oddName = `=odd,[a](b),\[c\](d),~e~,_f_,` + "`g`" + `,"><marquee>`

// withOddNames makes a temporary working directory with two grid sessions in results, an A/B session in ab/pairs and a
// profile in cpu. All that a user can name in them is called oddName.
func withOddNames(t *testing.T) {
	t.Chdir(t.TempDir())
	for day := 1; day <= 2; day++ {
		dir := comparedSession{
			day: day, trials: 3, build: buildOf("a", false), speed: usual,
			cases: []workload.Case{{Payload: 256}, {Payload: 1024}}, names: []string{oddName + "1", oddName + "2"},
			edit: func(r *runrecord.Record, _, _ int) { r.Env = map[string]string{oddName: strconv.Itoa(day)} },
		}.write(t, "results")
		s, err := store.ReadSession(dir)
		if err != nil {
			t.Fatal(err)
		}
		s.Grid.Name, s.Notes = oddName, []string{oddName}
		if err := store.WriteSession(dir, s); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(dir, filepath.Join("results", oddName+strconv.Itoa(day))); err != nil {
			t.Fatal(err)
		}
	}
	writePairs(t, "ab", 0.5, func(r *runrecord.Record) bool {
		r.Case.Key = oddName
		return true
	})
	writeCPU(t, filepath.Join("cpu", oddName+".cpu.pprof"), "main.main", 3)
}

// outputWithOddName runs a command and returns its stdout, which must mention oddName in some spelling.
func outputWithOddName(t *testing.T, command string) []byte {
	t.Helper()
	var stdout, stderr bytes.Buffer
	want := 0
	if strings.HasPrefix(command, "gate") { // the pairs of withOddNames are a regression
		want = exitRegression
	}
	if code := run(strings.Fields(command), &stdout, &stderr); code != want || !strings.Contains(stdout.String(), "=odd") {
		t.Fatalf("%s: exit code %d, want %d and the name in:\n%s\n%s", command, code, want, &stdout, &stderr)
	}
	return stdout.Bytes()
}

// A grid file named =cmd.yml once gave a field that a spreadsheet runs as a formula.
func TestNamesStayTextInCSV(t *testing.T) {
	withOddNames(t)
	for _, command := range []string{
		"aggregate --runs -", "aggregate --cells -", "compare eeee0001 eeee0002", "history", "cpu cpu",
	} {
		rows, err := csv.NewReader(bytes.NewReader(outputWithOddName(t, command+" --format csv"))).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		for i, field := range rows[1] {
			_, notNumber := strconv.ParseFloat(field, 64)
			if notNumber != nil && strings.IndexAny(field, "=+-@") == 0 {
				t.Errorf("%s: column %s holds the formula %s", command, rows[0][i], field)
			}
		}
	}
}

// The gate and analysis cpu once let links through, and all others did if the name had backslashes.
func TestNamesStayTextInMarkdown(t *testing.T) {
	withOddNames(t)
	pages := map[string][]byte{}
	for _, command := range []string{
		"table", "compare eeee0001 eeee0002", "history", "cpu cpu", "gate ab/pairs", "explain eeee0001 eeee0002",
	} {
		pages[command] = outputWithOddName(t, command+" --format md")
	}
	outputWithOddName(t, "charts")
	index, err := os.ReadFile(filepath.Join("results", oddName+"2", "charts", "index.md"))
	if err != nil {
		t.Fatal(err)
	}
	pages["charts"] = index

	styled := regexp.MustCompile(`<a |<del>|<em>|<code>g<|<marquee`)
	parser := goldmark.New(goldmark.WithExtensions(extension.Table, extension.Strikethrough))
	for command, page := range pages {
		var rendered strings.Builder
		if err := parser.Convert(page, &rendered); err != nil {
			t.Fatal(err)
		}
		if found := styled.FindString(rendered.String()); found != "" {
			t.Errorf("%s: a name became %s:\n%s", command, found, page)
		}
		if !strings.Contains(html.UnescapeString(rendered.String()), oddName) {
			t.Errorf("%s: the rendered page lacks %s:\n%s", command, oddName, page)
		}
	}
}

func TestNamesStayTextInHTML(t *testing.T) {
	withOddNames(t)
	for _, command := range []string{"report eeee0001", "report eeee0001 eeee0002", "report ab/pairs"} {
		page, err := html.Parse(bytes.NewReader(outputWithOddName(t, command+" --out -")))
		if err != nil {
			t.Fatal(err)
		}
		shown := false
		for node := range page.Descendants() {
			if node.Type == html.ElementNode && node.Data == "marquee" {
				t.Errorf("%s: a name became an element in <%s>", command, node.Parent.Data)
			}
			shown = shown || node.Type == html.TextNode && strings.Contains(node.Data, oddName)
		}
		if !shown {
			t.Errorf("%s: no text on the page is %s", command, oddName)
		}
	}
}
