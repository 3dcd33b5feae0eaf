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

// NoiseFloorFile is the name of the file that records how much each metric varies on a machine when the code has not changed.
// The command matrix aa measures this noise by comparing a build with itself, and writes the file to its session (results)
// directory. A gate that is given the file tolerates differences within the noise.
const NoiseFloorFile = "noise-floor.yml"

// LoadNoiseFloor reads a noise floor. name is either the file or the session directory that contains it. The only key allowed
// is noise_floor, so that the contents can also be pasted into a gate file.
func LoadNoiseFloor(name string) (verdict.NoiseFloor, error) {
	if st, err := os.Stat(name); err == nil && st.IsDir() {
		name = filepath.Join(name, NoiseFloorFile)
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var f struct {
		NoiseFloor map[string]float64 `yaml:"noise_floor"`
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&f); err != nil && !errors.Is(err, io.EOF) { // an empty file is reported below
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(f.NoiseFloor) == 0 {
		return nil, fmt.Errorf("%s: noise_floor is missing", name)
	}
	floor := verdict.NoiseFloor(f.NoiseFloor)
	if _, err := (verdict.Spec{NoiseFloor: floor}).Resolve(); err != nil { // validates the values
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return floor, nil
}
