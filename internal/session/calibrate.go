package session

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"felix/internal/cli"
	"felix/internal/runrecord"
)

// calibrate runs "latencydemo calibrate", which tests how accurately the benchmark measures on this machine, and stores the
// result in the session's directory. A failed accuracy test is not an error: the stored calibration then marks every result
// as uncalibrated.
func (s *Session) calibrate() error {
	file := filepath.Join(s.Dir, runrecord.CalibrationFile)
	if _, err := os.Stat(file); err == nil {
		return nil // already calibrated
	}
	s.Say("calibrating the bench")
	// In a comparison use the last side, head, because the latencydemo of an old base may lack the subcommand.
	head := s.Arms[len(s.Arms)-1]
	var stderr strings.Builder
	p := Process{
		Binary: head.Binary, Args: []string{"calibrate"}, Out: file, Env: head.Environ(), Timeout: minTimeout, Stderr: &stderr,
	}
	ending, err := p.Run(s.Stop)
	if err != nil || s.Stop.Soft.Err() != nil {
		return err
	}
	message := strings.TrimSpace(stderr.String())
	if _, err := os.Stat(file); err != nil {
		return cli.Usagef("leave --calibrate out", "calibrate the bench: %s: %s", ending.Describe(p.Timeout), message)
	}
	if ending.ExitCode != 0 {
		s.Say(fmt.Sprintf("calibration: %s", message))
	}
	return nil
}
