package summary

import (
	"strings"
	"testing"
)

func TestOthersAreShown(t *testing.T) {
	r := referenceRecords(t)[0]
	if text := printed(r, false); strings.Contains(text, "other people") {
		t.Errorf("a run that has met nobody:\n%s", text)
	}
	r.Counts.Others = 12
	if text, want := printed(r, false), "ignored 12 deliveries of other people"; !strings.Contains(text, want) {
		t.Errorf("want %q in\n%s", want, text)
	}
}
