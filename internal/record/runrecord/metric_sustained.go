package runrecord

// A server can gain from the rests between its slices, if a buffer drains meanwhile. These metrics show that: they are the delivered
// rates in the long slice, which has no rest. A trial without slices has no rests, so there they equal the delivered rates.
//
// Only a gate derives them, so Metrics does not list them.
const (
	SustainedBytesPerSec Metric = "sustained_bytes_per_sec"
	SustainedMsgsPerSec  Metric = "sustained_msgs_per_sec"
)

// Sustained returns the metric that a delivered rate has in the long slice. Other metrics have none.
func (m Metric) Sustained() (sustained Metric, ok bool) {
	switch m {
	case DeliveredBytesPerSec:
		return SustainedBytesPerSec, true
	case DeliveredMsgsPerSec:
		return SustainedMsgsPerSec, true
	}
	return "", false
}

// Plain returns the delivered rate from which a sustained one is derived, and any other metric itself.
func (m Metric) Plain() Metric {
	switch m {
	case SustainedBytesPerSec:
		return DeliveredBytesPerSec
	case SustainedMsgsPerSec:
		return DeliveredMsgsPerSec
	}
	return m
}

func sustainedInfo(m Metric) *MetricInfo {
	plain := m.Plain().Info()
	info := *plain
	info.Metric, info.Label, info.PlainName = m, "sustained", "sustained rate"
	info.Value = func(r *Record) float64 {
		if r.Slices != nil && r.Slices.LongRateShare > 0 {
			return plain.Value(r) * r.Slices.LongRateShare
		}
		return plain.Value(r)
	}
	return &info
}
