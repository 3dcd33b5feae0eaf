package main

import (
	"bytes"
	"regexp"
	"testing"
)

// A change of 2 % has an interval that excludes 1, but lies within the margins.
func TestBetterMeansTheSameEverywhere(t *testing.T) {
	saysBetter := regexp.MustCompile(`(?m)\d +better$|is better than|class="value good"`)
	for worse, want := range map[float64]bool{-0.02: false, -0.40: true} {
		dir := writePairs(t, t.TempDir(), worse, nil).Dir
		for _, args := range [][]string{{"gate", dir}, {"compare", "--by", "arm", dir}} {
			var stdout, stderr bytes.Buffer
			if code := run(args, &stdout, &stderr); code != exitOK || saysBetter.Match(stdout.Bytes()) != want {
				t.Errorf("%s of %v: exit code %d; want better: %t\n%s%s", args[0], worse, code, want, &stdout, &stderr)
			}
		}
		if _, page := reportOn(t, dir); saysBetter.MatchString(page) != want {
			t.Errorf("report of %v: want better: %t", worse, want)
		}
	}
}
