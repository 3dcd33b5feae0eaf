package runrecord

import "math"

// Obscured returns the bench's share of the metric if its own delays could explain a good part of it, and otherwise nil.
// Whatever judges or quotes a metric asks here. The measured value is then only an upper bound for the server's: it can
// keep a limit, but it breaks none, and it is compared with nothing.
func (m Metric) Obscured(r *Record) *OwnShare {
	if share := m.ownShare(r); share != nil && share.Obscured() {
		return share
	}
	return nil
}

// Undelayed is Value without the messages that the bench's own delays may have held up.
func (m Metric) Undelayed(r *Record) float64 {
	if share := m.ownShare(r); share != nil {
		return float64(share.Ns - share.OwnNs)
	}
	return m.Value(r)
}

// ownShare returns nil if the metric is no percentile, or if no delay counts.
func (m Metric) ownShare(r *Record) *OwnShare {
	if r == nil || r.OwnDelays == nil {
		return nil
	}
	info, shares := m.Info(), r.OwnDelays.EndToEnd
	if info.OfAcks {
		shares = r.OwnDelays.AckRTT
	}
	if info.Percentile == 0 || len(shares) == 0 {
		return nil
	}
	value := info.Value(r)
	if math.IsNaN(value) {
		return nil
	}
	return new(shareAt(shares, info.Percentile, int64(value)))
}

// Judged is Value, but returns NaN if the metric is Obscured.
func (m Metric) Judged(r *Record) float64 {
	if m.Obscured(r) != nil {
		return math.NaN()
	}
	return m.Value(r)
}

// shareAt returns the share of a percentile that was measured as ns. Between two stored percentiles it assumes the larger
// of their shares, but the server's part is at least what it is in the lower one.
func shareAt(shares []OwnShare, percentile float64, ns int64) OwnShare {
	var below OwnShare
	for _, s := range shares {
		switch {
		case s.Percentile == percentile: // ns differs from s.Ns if it is that of one phase
			return OwnShare{Percentile: percentile, Ns: ns, OwnNs: min(s.OwnNs, ns-(s.Ns-s.OwnNs))}
		case s.Percentile > percentile:
			return OwnShare{Percentile: percentile, Ns: ns, OwnNs: min(max(below.OwnNs, s.OwnNs), ns-(below.Ns-below.OwnNs))}
		}
		below = s
	}
	return OwnShare{Percentile: percentile, Ns: ns}
}
