package doc

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/google/go-cmp/cmp"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	unsafehtml "github.com/yuin/goldmark/renderer/html"
	"golang.org/x/net/html"

	"felix/internal/show/markup"
	"felix/internal/testkit/displaytest"
	_ "felix/internal/testkit/hermetic"
)

func TestText(t *testing.T) {
	d := Document{
		Headline{Text: "FAIL: head is slower"},
		Facts{{Label: "cause", Text: "seal"}},
		List{},
		Table{Columns: []Column{{Heading: "load"}, {Heading: "figure"}, {Heading: "change", Right: true}},
			Rows: [][]string{{"lone", "p50", "+21 %"}, {"lone", "p99", "+3 %"}}},
		Paragraph("13 more show no change."),
		Details{Title: "Method", Blocks: Document{List{"level 0.05"}}},
		Facts{{Label: "repeat", Text: "matrix ab main", Command: true}},
	}
	const top = `FAIL: head is slower
cause      seal

load  figure  change
lone  p50      +21 %
      p99       +3 %
13 more show no change.

`
	for verbose, want := range map[bool]string{
		false: top + "repeat     matrix ab main\n",
		true:  top + "Method:\n  - level 0.05\n\nrepeat     matrix ab main\n",
	} {
		if diff := cmp.Diff(want, d.Text(verbose)); diff != "" {
			t.Errorf("verbose %v (-want +got):\n%s", verbose, diff)
		}
	}
}

func TestAFullScreenKeepsTheFirstItemsOfEachBlock(t *testing.T) {
	table, list := Table{Columns: []Column{{Heading: "load"}}}, List{}
	for i := range 40 {
		table.Rows, list = append(table.Rows, []string{fmt.Sprint("row", i)}), append(list, fmt.Sprint("item", i))
	}
	facts := Facts{{Label: "note", Text: "minor", Minor: true}, {Label: "repeat", Text: "matrix ab"}}
	got := Document{Headline{Text: "PASS"}, list, Figure{"chart"}, table, facts}.Text(false)
	for _, want := range []string{"item0\n", "row0\n", "minor\n", "matrix ab\n… and 63 more: -v shows all\n"} {
		if !strings.Contains(got, want) || strings.Count(got, "\n") != MaxLines {
			t.Errorf("want %d lines with %q:\n%s", MaxLines, want, got)
		}
	}
	table.Whole = true
	if got := (Document{Headline{Text: "PASS"}, table}).Text(false); !strings.HasSuffix(got, "row39\n") {
		t.Errorf("a whole table is cut:\n%s", got)
	}
}

func TestAWideTableFoldsBetweenColumns(t *testing.T) {
	cells := []string{"payload=256", strings.Repeat("a", 30), strings.Repeat("b", 30), "[+100.0, +200.0]", "worse"}
	table := Table{Columns: []Column{{Heading: "load"}, {Heading: "one"}, {Heading: "two"}, {Heading: "interval"}, {Heading: "finding"}}, Rows: [][]string{cells}}
	layOut := func() string { return Document{Figure{strings.Repeat("─", 90)}, table}.Text(false) }
	displaytest.WantFit(t, 80, layOut)
	if narrow := displaytest.At(t, 80, layOut); !strings.Contains(narrow, "\n    [+100.0, +200.0]  worse\n") {
		t.Errorf("the interval is not whole on a second line:\n%s", narrow)
	}
	if wide := displaytest.At(t, 120, layOut); !strings.Contains(wide, strings.Join(cells, "  ")) {
		t.Errorf("the row does not use a wide terminal:\n%s", wide)
	}
	table.Columns[2].Minor = true
	if narrow := displaytest.At(t, 80, layOut); !strings.Contains(narrow, strings.Join(slices.Delete(slices.Clone(cells), 2, 3), "  ")) {
		t.Errorf("the minor column does not make room:\n%s", narrow)
	}
}

// sample makes a random document, and lists its strings in their order.
type sample struct {
	*rand.Rand
	strings []string
}

func (s *sample) text() string {
	pieces := []string{"a", "pub_conns", "4.5 %", "[+1, -2]", "|", "*", "_", "`", "``", "<b>", "</details>", "&amp;", "[x](y)", "\\", "#",
		"1.", "-", ">", "~~", "$", "µs", "\n", "\x1b[31m", " ", " ", "'", "\"", "![", "==="}
	text := ""
	for range s.IntN(6) {
		text += pieces[s.IntN(len(pieces))]
	}
	text += fmt.Sprint("n", len(s.strings)) // no two are equal
	if s.IntN(2) == 0 {
		text += pieces[s.IntN(len(pieces))]
	}
	s.strings = append(s.strings, text)
	return text
}

func (s *sample) texts(n int) (texts []string) {
	for range n {
		texts = append(texts, s.text())
	}
	return texts
}

func (s *sample) document(depth int) Document {
	d := Document{Headline{Text: s.text()}}
	for range 1 + s.IntN(5) {
		switch s.IntN(6) {
		case 0:
			d = append(d, Paragraph(s.text()))
		case 1:
			d = append(d, List(s.texts(s.IntN(30))))
		case 2:
			d = append(d, Facts{{Label: "cause", Text: s.add("cause").text(), Command: s.IntN(2) == 0}})
		case 3:
			d = append(d, Figure{s.text()})
		case 4:
			t := Table{Title: s.text()}
			for range 1 + s.IntN(7) {
				t.Columns = append(t.Columns, Column{Heading: s.text(), Right: s.IntN(2) == 0})
			}
			for range 1 + s.IntN(20) {
				t.Rows = append(t.Rows, s.texts(len(t.Columns)))
			}
			d = append(d, t)
		case 5:
			if depth < 2 {
				d = append(d, Details{Title: s.text(), Blocks: s.document(depth + 1)})
			}
		}
	}
	return d
}

func (s *sample) add(text string) *sample {
	s.strings = append(s.strings, text)
	return s
}

func squeezed(text string) string { return strings.Join(strings.Fields(markup.Clean(text)), "") }

// textNodes returns what a browser shows of a page, node by node.
func textNodes(t *testing.T, page string) (texts []string) {
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	for n := range root.Descendants() {
		if text := squeezed(n.Data); n.Type == html.TextNode && text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

func TestAllFormatsHaveTheSameCells(t *testing.T) {
	github := goldmark.New(goldmark.WithExtensions(extension.Table, extension.Strikethrough, extension.TaskList),
		goldmark.WithRendererOptions(unsafehtml.WithUnsafe()))
	for seed := range uint64(300) {
		s := &sample{Rand: rand.New(rand.NewPCG(seed, 0))}
		d := s.document(0)
		var want []string
		for _, text := range s.strings {
			want = append(want, squeezed(text))
		}
		var rendered bytes.Buffer
		if err := github.Convert([]byte(d.Markdown()), &rendered); err != nil {
			t.Fatal(err)
		}
		for format, page := range map[string]string{"HTML": d.HTML(), "Markdown": rendered.String()} {
			if diff := cmp.Diff(want, textNodes(t, page)); diff != "" {
				t.Fatalf("seed %d, %s (-want +got):\n%s", seed, format, diff)
			}
		}

		text := d.Text(true)
		rest := squeezed(text)
		for _, cell := range want {
			var found bool
			if _, rest, found = strings.Cut(rest, cell); !found {
				t.Fatalf("seed %d: the text lacks %q:\n%s", seed, cell, text)
			}
		}
		isControl := func(r rune) bool { return r != '\n' && unicode.IsControl(r) }
		if slices.ContainsFunc(strings.Split(text, "\n"), tooWide) || strings.ContainsFunc(text, isControl) {
			t.Fatalf("seed %d: too wide, or with a control character:\n%q", seed, text)
		}
		if screen := d.Text(false); strings.Count(screen, "\n") > MaxLines {
			t.Fatalf("seed %d: the screen is too long:\n%s", seed, screen)
		}
	}
}
