package other

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/remains"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

func TestOwnMessagesWithTextStamps(t *testing.T) {
	const tag = 7
	file := []byte(`{"id": "{stamp}"}`)
	form := stamped.NewForm(file, workload.StampPlaceholder)
	message := func(tag uint32, seq uint64) []byte {
		var head stamped.Head
		stamped.Stamp{Tag: tag, Phase: stamped.PhaseMeasure, Seq: seq}.Put(head[:])
		return form.Append(nil, head)
	}
	wrote := ownPayloads(&remains.List{}, remains.Tags{First: tag, Count: 2, File: fmt.Sprintf("%x", sha256.Sum256(file))})
	type fate struct{ Deleted, TakenFromFarEnd bool }
	for name, tt := range map[string]struct {
		payload []byte
		want    fate
	}{
		"load":           {message(tag, 0), fate{true, true}},
		"marker":         {form.Wrap(measure.Marker(0)), fate{true, true}},
		"reply":          {message(tag+1, 0), fate{Deleted: true}},
		"quoted":         {fmt.Appendf(nil, `{"about": %s}`, message(tag, 0)), fate{TakenFromFarEnd: true}},
		"joined":         {slices.Concat(message(tag, 0), []byte(`{"id": "17"}`), message(tag, 1)), fate{}},
		"of another run": {message(tag+2, 0), fate{}},
		"the file":       {file, fate{}},
	} {
		if diff := cmp.Diff(tt.want, fate{wrote(tt.payload), ownOutputs(tag)(tt.payload)}); diff != "" {
			t.Errorf("%s: (-want +got)\n%s", name, diff)
		}
	}
}
