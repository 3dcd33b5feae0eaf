package service

import "testing"

func TestNearest(t *testing.T) {
	for word, want := range map[string]string{"strem": "stream", "nothing like it": ""} {
		if got := Nearest(word, []string{"cache", "stream"}); got != want {
			t.Errorf("Nearest(%q) = %q, want %q", word, got, want)
		}
	}
}
