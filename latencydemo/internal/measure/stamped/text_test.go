package stamped

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func headAndText(seq uint64) (h Head, text string) {
	Stamp{Tag: 0xfedcba98, Publisher: 70_000, Stream: 3, Phase: PhaseMeasure, Seq: seq, Intended: 1e15, Sent: -1}.Put(h[:])
	spelt := h.Text()
	return h, string(spelt[:])
}

func TestTexts(t *testing.T) {
	first, a := headAndText(1)
	second, b := headAndText(2)
	for name, tt := range map[string]struct {
		payload string
		want    []Head
	}{
		"alone":             {a, []Head{first}},
		"in binary":         {"\x00\xff" + a + "\x01", []Head{first}},
		"within a word":     {"x9081" + a + "abc", []Head{first}},
		"in capitals":       {strings.ToUpper(a), []Head{first}},
		"joined":            {b + a, []Head{second, first}},
		"in two fields":     {a + b + a, []Head{first, second}},
		"after a cut one":   {a[:40] + b, []Head{second}},
		"cut":               {a[:TextLen-1], nil},
		"without its start": {a[1:] + " ", nil},
		"spliced":           {a[:40] + b[40:], nil},
	} {
		if diff := cmp.Diff(tt.want, slices.Collect(Texts([]byte(tt.payload)))); diff != "" {
			t.Errorf("%s: (-want +got)\n%s", name, diff)
		}
	}
}

func TestTwoWrongDigitsMakeNoStamp(t *testing.T) {
	h, _ := headAndText(1)
	sound := h.Text()
	for i := range TextLen {
		for j := range i {
			text := sound
			for _, text[i] = range []byte(alphabet) {
				for _, text[j] = range []byte(alphabet) {
					if h.read(text[:]) && text != sound {
						t.Fatalf("%s passes for a stamp", text)
					}
				}
			}
		}
	}
}

// The search must agree with a slow one that tries every position, and find a stamp whatever surrounds it.
func FuzzTexts(f *testing.F) {
	_, text := headAndText(1)
	f.Add([]byte(`{"id": "`), []byte("any head"), []byte(`"}`), uint8(7), byte('a'))
	f.Add([]byte(text[:30]), []byte{0xff}, []byte(strings.ToUpper(text)+text), uint8(5), byte('q'))
	shape := regexp.MustCompile(`^[a-z][a-z0-9]{63}$`)
	f.Fuzz(func(t *testing.T, before, head, after []byte, at uint8, damage byte) {
		var planted Head
		copy(planted[:], head)
		text := planted.Text()
		payload := slices.Concat(before, text[:], after)
		var want []Head
		for rest := payload; len(rest) >= TextLen; rest = rest[1:] {
			var h Head
			h.read(bytes.ToLower(rest[:TextLen]))
			if spelt := h.Text(); bytes.EqualFold(spelt[:], rest[:TextLen]) && !slices.Contains(want, h) {
				want = append(want, h)
			}
		}
		if got := slices.Collect(Texts(payload)); !slices.Equal(got, want) || !slices.Contains(got, planted) || !shape.Match(text[:]) {
			t.Fatalf("Texts(%q) = %x, want %x, with %x", payload, got, want, planted)
		}
		text[int(at)%TextLen] = damage
		if got, ok := SoleText(text[:]); ok && got != planted {
			t.Fatalf("the damaged %q was taken for %x", text, got)
		}
	})
}

func TestFormChangesNothingElse(t *testing.T) {
	const file = `{"id": "{stamp}", "ref": "r-{stamp}", "total": 12.5}` + "\n"
	form := NewForm([]byte(file), "{stamp}")
	filler, payload := NewContentFiller(1, Content{Form: form}), make([]byte, form.Len())
	head, text := headAndText(1)
	allocations := testing.AllocsPerRun(10, func() {
		copy(payload, head[:])
		filler.Fill(payload)
		stamp, err := form.Parse(form.Unwrap(payload))
		if sole, _ := SoleText(payload); err != nil || stamp.Seq != 1 || !filler.Check(payload) || sole != head {
			t.Errorf("%s is not accepted: %v", payload, err)
		}
	})
	if diff := cmp.Diff(strings.ReplaceAll(file, "{stamp}", text), string(payload)); diff != "" || allocations > 0 {
		t.Errorf("%v allocations; (-want +got)\n%s", allocations, diff)
	}
}

func BenchmarkForm(b *testing.B) {
	form := NewForm([]byte(`{"id": "{stamp}", "note": "`+strings.Repeat("n", 938)+`"}`), "{stamp}")
	filler, payload := NewContentFiller(1, Content{Form: form}), make([]byte, form.Len())
	for b.Loop() {
		Stamp{Phase: PhaseMeasure}.Put(payload)
		filler.Fill(payload)
		if _, err := form.Parse(payload); err != nil || !filler.Check(payload) {
			b.Fatal("the message is not accepted")
		}
	}
}
