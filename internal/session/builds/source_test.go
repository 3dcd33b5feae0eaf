package builds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSourceRepeatsANameButNoID(t *testing.T) {
	const commit = "c2e37bf33c90aaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	for typed, want := range map[string]string{
		"":     "commit c2e37bf33c90",
		"c2e3": "commit c2e37bf33c90",
		commit: "commit c2e37bf33c90",
		"main": "commit c2e37bf33c90 (main)",
		"c2":   "commit c2e37bf33c90 (c2)", // a tag with which the id begins by chance
	} {
		if diff := cmp.Diff(want, Source{Commit: commit, Typed: typed}.String()); diff != "" {
			t.Errorf("typed as %q (-want +got):\n%s", typed, diff)
		}
	}
}

// A comparison refuses a binary whose own identity shows a build that distorts its results.
func TestUnfitBuild(t *testing.T) {
	for _, tt := range []struct{ identity, want string }{
		{`{"protocol":1,"optimized":true}`, ""},
		{`{"protocol":1,"optimized":true,"race":true}`, "-race"},
		{`{"protocol":1,"optimized":true,"coverage":true}`, "coverage"},
		{`{"protocol":1,"optimized":false}`, "-N"},
	} {
		file := filepath.Join(t.TempDir(), BenchFile)
		if err := os.WriteFile(file, []byte("#!/bin/sh\necho '"+tt.identity+"'\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		_, err := Source{File: file}.Provide(t.Context(), "head", t.TempDir(), func(text string) { t.Error(text) }, BenchFile)
		if refused := err != nil; refused != (tt.want != "") || refused && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: error %v, want %q", tt.identity, err, tt.want)
		}
	}
}
