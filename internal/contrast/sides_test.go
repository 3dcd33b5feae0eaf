package contrast_test

import (
	"testing"

	"felix/internal/contrast"
)

func TestRename(t *testing.T) {
	sides := contrast.Sides{Base: "base.yml", Head: "redis"}
	for sentence, want := range map[string]string{
		"5 trials of head, 0 of base.":             "5 trials of redis, 0 of base.yml.",
		"(base 1, head 2); head: lost":             "(base.yml 1, redis 2); redis: lost",
		`head said "no base here" to base`:         `redis said "no base here" to base.yml`,
		"run matrix ab --bench head":               "run matrix ab --bench head",
		"ahead of base.yml with header=base  head": "ahead of base.yml with header=base  redis",
	} {
		if got := sides.Rename(sentence); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := (contrast.Sides{}).Rename(sentence); got != sentence {
			t.Errorf("sides without names have changed %q to %q", sentence, got)
		}
	}
}
