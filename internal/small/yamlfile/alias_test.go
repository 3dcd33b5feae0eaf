package yamlfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	_ "felix/internal/testkit/hermetic"
)

// written returns n with the line of each scalar, as "[a@1 b@2]".
func written(n *yaml.Node) string {
	if n.Kind == yaml.ScalarNode {
		return fmt.Sprintf("%s@%d", n.Value, n.Line)
	}
	var parts []string
	for _, child := range n.Content {
		parts = append(parts, written(child))
	}
	return fmt.Sprint(parts)
}

func TestAliases(t *testing.T) {
	bomb := "- &n0 [x]\n"
	for i := range 40 {
		bomb += fmt.Sprintf("- &n%d [*n%d, *n%[2]d]\n", i+1, i)
	}
	for _, tt := range []struct{ name, text, want string }{
		{"a value", "a: &x 1\nb: *x", "[a@1 1@1 b@2 1@2]"},
		{"a key", "a: &x k\n*x : 2", "[a@1 k@1 k@2 2@2]"},
		{"one within another", "- &x 1\n- &y [*x]\n- *y", "[1@1 [1@2] [1@2]]"},
		{"a name that is used again", "- &x 1\n- *x\n- &x 2\n- *x", "[1@1 1@2 2@3 2@4]"},
		{"a cycle", "a: &x\n  b: [*x]", "f:2: the alias *x is a part of its own value"},
		{"aliases of aliases", bomb, "f:19: with the alias *n17, aliases repeat more than 1 MiB"},
		{"a long value", "- &x " + strings.Repeat("x", 600<<10) + "\n- *x\n- *x", "f:3: with the alias *x, aliases repeat more than 1 MiB"},
	} {
		root, err := Root([]byte(tt.text), "f", "")
		got := fmt.Sprint(err)
		if err == nil {
			got = written(root)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
