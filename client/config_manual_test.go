package client

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"felix/internal/felix/settings"
)

// Keys and variables do nothing in an application, so the manual must name the field of each.
func TestManualNamesTheFields(t *testing.T) {
	manual := string(must(os.ReadFile("../docs/reference/client.md")))
	for _, key := range settings.Keys() {
		if key.Section == "broker" {
			continue
		}
		row := regexp.MustCompile("\n\\| `" + key.Name + "` \\| `([\\w.]+)`").FindStringSubmatch(manual)
		if row == nil {
			t.Errorf("%s has no row", key.Name)
			continue
		}
		owner := reflect.TypeFor[Config]()
		for name := range strings.SplitSeq(row[1], ".") {
			field, ok := owner.FieldByName(name)
			if !ok {
				t.Fatalf("%s: %v has no field %s", key.Name, owner, name)
			}
			owner = field.Type
		}
	}
}
