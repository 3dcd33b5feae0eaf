package client_test

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/client"
	"felix/internal/testkit/releasetest"
)

// No value of a position that a release has stored may get lost or change when it is read and written again.
func TestReleasedPositions(t *testing.T) {
	for _, file := range releasetest.Glob(t, "position.json") {
		var position client.Position
		var before, after map[string]json.RawMessage
		stored, err := os.ReadFile(file)
		if err := errors.Join(err, json.Unmarshal(stored, &position), json.Unmarshal(stored, &before)); err != nil || len(before) == 0 {
			t.Fatalf("%s: %d values: %v", file, len(before), err)
		}
		written, err := json.Marshal(position)
		if err := errors.Join(err, json.Unmarshal(written, &after)); err != nil {
			t.Fatal(err)
		}
		for name, value := range before {
			if diff := cmp.Diff(string(value), string(after[name])); diff != "" {
				t.Errorf("%s: %s (-stored +read):\n%s", file, name, diff)
			}
		}
	}
}
