package verdict

import (
	"fmt"
	"strconv"

	"felix/internal/workload"
)

// trialNotes returns warnings about the trials, such as "3 of 24 trials do not name their host". The
// warnings do not affect the outcome.
func trialNotes(trials []armTrial) []string {
	var notes []string
	for _, warning := range trialWarnings {
		affected := 0
		for _, t := range trials {
			if warning.appliesTo(t) {
				affected++
			}
		}
		if affected > 0 {
			notes = append(notes, fmt.Sprintf("%d of %d trials %s", affected, len(trials), warning.text))
		}
	}
	if pgoDiffers(trials) {
		notes = append(notes,
			"only one arm was compiled with a CPU profile (default.pgo), which can explain a difference")
	}
	return notes
}

// trialWarnings lists the conditions that make a valid trial less trustworthy, in the order of the notes.
var trialWarnings = []struct {
	text      string // continues "3 of 24 trials ..."
	appliesTo func(armTrial) bool
}{
	{
		text:      "do not name their host",
		appliesTo: func(t armTrial) bool { return t.Host.Fingerprint == "" },
	},
	{
		text:      "do not name the measuring code",
		appliesTo: func(t armTrial) bool { return t.Build.BenchDigest == nil },
	},
	{
		text:      "ran while other programs used the machine",
		appliesTo: ranOnNoisyHost,
	},
	{
		text:      "were too short for a rate: they show how fast buffers fill",
		appliesTo: tooShortForRate,
	},
	{
		text:      "had a latency too low or a rate too high for the bench, according to its calibration",
		appliesTo: func(t armTrial) bool { return t.Uncalibrated },
	},
	{
		text:      "overloaded the emulated link, so it delayed or dropped more than --link says",
		appliesTo: func(t armTrial) bool { return t.LinkWasSlow() },
	},
}

func ranOnNoisyHost(t armTrial) bool {
	noise := t.Host.Noise
	if noise == nil {
		return false
	}
	return noise.Grade == "noisy" || noise.Grade == "contaminated"
}

func tooShortForRate(t armTrial) bool {
	grade := workload.Grade(t.SizeGrade)
	return grade == workload.GradeUndersized || grade == workload.GradeBufferAbsorbed
}

// pgoDiffers reports whether the arms differ in their use of profile-guided optimisation.
func pgoDiffers(trials []armTrial) bool {
	usesPGO := newByArm()
	for _, t := range trials {
		usesPGO.add(t.arm, strconv.FormatBool(t.Build.PGO))
	}
	return usesPGO.differ()
}
