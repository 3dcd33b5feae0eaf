package runplan

import "time"

// ReportEvery is the usual Live.Every.
const ReportEvery = 30 * time.Second

// Live asks for reports while a trial runs. A trial gets them if it lasts for two periods or more.
type Live struct {
	Every time.Duration
	Tell  func(line string)           // any goroutine may call it, and it must not block
	Dirs  func(runID string) []string // in which the run so far is stored; see store.WriteUnfinished
}
