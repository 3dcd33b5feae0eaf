package summary

// sharedFrames says if messages that were published singly have travelled together, so that nobody takes the run for one with a
// frame for each message.
func (s *summary) sharedFrames() {
	const leastShown = 1.05 // less would be printed as 1.0
	if perFrame := s.run.Rates.MessagesPerFrame; s.run.Case.Batch == 1 && perFrame >= leastShown {
		s.Line("frames", "%.1f messages shared a frame on average: the client joins those that wait; n=%d",
			perFrame, s.run.Counts.Published)
	}
}
