package options

import (
	"fmt"
	"strings"
	"testing"
)

func TestPrefixWriter(t *testing.T) {
	var b strings.Builder
	n, err := fmt.Fprint(&PrefixWriter{&b}, "one\ntwo\n")
	if n != 8 || err != nil || b.String() != "latencydemo: one\nlatencydemo: two\n" {
		t.Errorf("%d, %v, %q", n, err, b.String())
	}
}
