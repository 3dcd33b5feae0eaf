package presets

import (
	_ "embed"
	"slices"
)

//go:embed thorough.yml
var thoroughYAML []byte

// GateNamed returns the file name and the YAML text of a built-in gate other than the default one. There is one: "thorough".
// For any other name the text is nil.
func GateNamed(name string) (file string, text []byte) {
	if name != "thorough" {
		return "", nil
	}
	return "presets/thorough.yml", slices.Clone(thoroughYAML)
}
