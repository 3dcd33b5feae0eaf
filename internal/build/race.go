//go:build race

package build

// raceEnabled reports whether the binary was built with the race detector.
const raceEnabled = true
