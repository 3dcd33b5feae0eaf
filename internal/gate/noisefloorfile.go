package gate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"gopkg.in/yaml.v3"

	"felix/internal/verdict"
)

// NoiseFloorFile is the name of the file that records how much each metric varies on a machine when
// the code has not changed. A gate that is given the file tolerates differences within this noise.
//
// The command "matrix aa" measures the noise by comparing a build with itself, and writes the file
// to the directory of its results.
const NoiseFloorFile = "noise-floor.yml"

// LoadNoiseFloor reads a noise floor. name is either the file or the directory that contains it.
func LoadNoiseFloor(name string) (verdict.NoiseFloor, error) {
	filename := name
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		filename = filepath.Join(name, NoiseFloorFile)
	}
	text, err := os.ReadFile(filename)
	if err != nil {
		return nil, err
	}
	floor, err := parseNoiseFloor(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filename, err)
	}
	return floor, nil
}

// parseNoiseFloor parses and validates the YAML form of a noise floor. The only key allowed is
// noise_floor, so that the text can also be pasted into a gate file.
func parseNoiseFloor(text []byte) (verdict.NoiseFloor, error) {
	var doc struct {
		NoiseFloor map[string]float64 `yaml:"noise_floor"`
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&doc); err != nil && !errors.Is(err, io.EOF) { // an empty file is reported below
		return nil, err
	}
	if len(doc.NoiseFloor) == 0 {
		return nil, errors.New("noise_floor is missing")
	}
	// Validate the values by the same rules as in a gate file.
	spec := verdict.Spec{NoiseFloor: doc.NoiseFloor}
	if _, err := spec.Resolve(); err != nil {
		return nil, err
	}
	return spec.NoiseFloor, nil
}
