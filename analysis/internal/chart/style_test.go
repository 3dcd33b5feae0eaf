package chart

import (
	"strings"
	"testing"
)

// Splitting a word with invalid UTF-8 must neither panic nor lose text.
func TestWrapInvalidUTF8(t *testing.T) {
	lines := titleStyle.wrap("\xffa\xffb\xffWW", titleStyle.width("\xffa\xffb\xffW"))
	if got, want := strings.Join(lines, "|"), "\uFFFDa\uFFFDb\uFFFDW|W"; got != want {
		t.Errorf("lines %q, want %q", got, want)
	}
}
