package container

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Where the count of calls wrongly says that all is known, a container would be left running.
func TestWhenTheEngineNeedNotBeAsked(t *testing.T) {
	for name, tt := range map[string]struct {
		calls, known int
		label        string
		want         bool
	}{
		"a call for each container":   {2, 2, ownerLabel, true},
		"a further call":              {2, 1, ownerLabel, false},
		"Compose, which may add more": {1, 1, projectLabel, false},
		"round the stand-in":          {1, 1, "", false},
		"no call":                     {0, 0, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				if err != nil {
					t.Fatal(err)
				}
			}
			o, err := NewOwner(t.TempDir(), nil, "")
			must(err)
			must(o.add(claim{Label: tt.label}))
			for range tt.calls {
				must(o.countCall())
			}
			o.known = make([]Container, tt.known)
			if diff := cmp.Diff(tt.want, o.accountedFor()); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
