package report

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
)

// noiseOf returns a text that does not compress well.
func noiseOf(kB int) string {
	b := make([]byte, kB*750)
	_, _ = rand.Read(b) // it never fails
	return base64.URLEncoding.EncodeToString(b)
}

func written(t *testing.T, p *Page) string {
	t.Helper()
	var b strings.Builder
	if err := p.Write(&b, ""); err != nil {
		t.Fatal(err)
	}
	if b.Len() > MaxBytes {
		t.Errorf("%d bytes, want at most %d", b.Len(), MaxBytes)
	}
	return b.String()
}

func TestLargePageSaysWhatItLeavesOut(t *testing.T) {
	large := noiseOf(200)
	leftOut := regexp.MustCompile(`this page leaves out ([^.]*)\.`)
	for _, tt := range []struct {
		grow func(*Page)
		want []string
	}{
		{func(*Page) {}, nil},
		{func(p *Page) { p.Rows = slices.Repeat([][]Value{{{Text: large}}}, 3) }, []string{"1 of 3 cases"}},
		{func(p *Page) { p.Trials = slices.Repeat([][]Trial{{{Run: large}}}, 6) }, []string{"2 of 6 lists of trials"}},
		{func(p *Page) { p.Runs = slices.Repeat([]Run{{Shade: large}}, 6) }, []string{"2 of 6 time lines"}},
		{func(p *Page) { p.Leading = []Chart{{Wide: template.HTML(noiseOf(1000))}} }, []string{"1 of 2 charts"}},
		{func(p *Page) { p.Explanation.Parts = slices.Repeat([]Part{{Label: large}}, 6) }, []string{"2 of 6 paragraphs of the explanation"}},
		{func(p *Page) { p.Effects = slices.Repeat([]template.HTML{template.HTML(large)}, 6) }, []string{"2 of 6 tables of effects"}},
		{func(p *Page) { p.Reasons = slices.Repeat([]string{large}, 6) }, []string{"2 of 6 reasons for the verdict"}},
		{func(p *Page) { p.Notes = slices.Repeat([]string{large}, 6) }, []string{"2 of 6 notes of the session"}},
		{func(p *Page) {
			p.Top = slices.Repeat(doc.Document{doc.Details{Title: "All figures", Blocks: doc.Document{doc.Paragraph(large)}}}, 6)
		}, []string{"2 of 6 folded parts of the verdict"}},
	} {
		t.Run(fmt.Sprint(tt.want), func(t *testing.T) {
			p := &Page{Verdict: "the verdict", Charts: []Chart{{Wide: "a small chart"}}, Columns: []Column{{Text: "case"}}}
			tt.grow(p)
			html := written(t, p)
			var got []string
			for _, m := range leftOut.FindAllStringSubmatch(html, -1) {
				got = append(got, m[1])
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("left out (-want +got):\n%s", diff)
			}
			for _, kept := range []string{"the verdict", "a small chart"} {
				if !strings.Contains(html, kept) {
					t.Errorf("the page lacks %s", kept)
				}
			}
			if claimsAll := strings.Contains(html, "All cases"); claimsAll != (len(p.Rows) == 0) {
				t.Errorf("the heading says that the table has all cases: %v", claimsAll)
			}
		})
	}
}

func TestPageReadsOnlyTheRecordsThatFit(t *testing.T) {
	const kBOfRecord = 50
	for _, total := range []int{1, 3, 6000} {
		var read []string
		html := written(t, &Page{NumRecords: total, Records: func(yield func(*runrecord.Record, error) bool) {
			for i := range total {
				read = append(read, fmt.Sprintf("run-%04d", i))
				if !yield(&runrecord.Record{RunID: read[i], ServerOutput: noiseOf(kBOfRecord)}, nil) {
					return
				}
			}
		}})
		_, data, _ := strings.Cut(html, `id="records">`)
		data, _, _ = strings.Cut(data, "<")
		z, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewBufferString(data)))
		if err != nil {
			t.Fatal(err)
		}
		var held map[string]json.RawMessage
		if err := json.NewDecoder(z).Decode(&held); err != nil {
			t.Fatal(err)
		}
		isFull := len(html) > MaxBytes-kBOfRecord*1100
		if isFull {
			read = read[:len(read)-1]
		}
		if diff := cmp.Diff(read, slices.Sorted(maps.Keys(held))); diff != "" {
			t.Errorf("%d records (-want +got):\n%s", total, diff)
		}
		if says := strings.Contains(html, fmt.Sprintf("holds the records of %d of %d trials", len(held), total)); says != (total == 6000) {
			t.Errorf("%d records: the page says that it lacks some: %v", total, says)
		}
	}
}
