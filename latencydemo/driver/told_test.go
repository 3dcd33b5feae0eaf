package driver

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A fact must reach the publishers' process as it was, and raise a doubt there unless it is known.
func TestUnknownNeverBecomesZero(t *testing.T) {
	for name, tt := range map[string]struct {
		count Told[int64]
		want  []string
	}{
		"zero":      {count: Known[int64](0)},
		"denied":    {Unknown[int64]("a right is missing"), []string{"it overflows, because a right is missing"}},
		"never set": {want: []string{"it overflows, because the server has not told"}},
	} {
		runner, publishers := Server{Baseline: new(Baseline)}, Server{}
		runner.BeforeClients("readers", func() Told[int64] { return tt.count })
		sent, err := json.Marshal(runner.Baseline)
		if err == nil {
			err = json.Unmarshal(sent, &publishers.Baseline)
		}
		var look Look
		n, _ := publishers.BeforeClients("readers", func() Told[int64] { return Known[int64](1) }).OrDoubt(&look, "it overflows")
		if diff := cmp.Diff(tt.want, look.Doubts); diff != "" || n != 0 || err != nil {
			t.Errorf("%s: count %d, error %v; doubts (-want +got):\n%s", name, n, err, diff)
		}
	}
}
