package store

const (
	// IntervalsFile holds the whole time series of a run's rates and latencies, as a JSON list.
	IntervalsFile = "intervals.json"
	// PointsFile holds the same in at most MaxPoints intervals, each with the percentiles of all its messages and its highest backlog.
	// It is stored only if IntervalsFile has more.
	PointsFile = "points.json"
	// MaxPoints is the number of intervals that can be told apart at the width of a picture.
	MaxPoints = 600
)
