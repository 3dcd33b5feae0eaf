package trial

// These functions return by how much a counter has grown between two readings. They differ in how
// they treat a reading that is unknown (nil).

// increase returns now-was as a signed number, which is negative if the counter has decreased.
func increase(now, was uint64) int64 { return int64(now) - int64(was) }

// increasePtr is like increase for optional counters. It returns nil if now is nil, and treats a nil was as 0.
func increasePtr(now, was *uint64) *int64 {
	if now == nil {
		return nil
	}
	n := int64(*now)
	if was != nil {
		n -= int64(*was)
	}
	return &n
}

// minus returns now-was, or nil if either value is nil (unknown).
func minus(now, was *int64) *int64 {
	if now == nil || was == nil {
		return nil
	}
	return new(*now - *was)
}
