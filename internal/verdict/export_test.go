package verdict

// Judge returns the verdict of one look on the measured values. With spec.Retire it repeats the earlier looks, which say how
// many pairs each cell has.
func Judge(spec Spec, cells []Cell, look int) Verdict {
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	for earlier := 0; resolved.Retire && earlier < look; earlier++ {
		if v = resolved.judge(cells, earlier, v.Retired); v.Outcome != Continue {
			return v
		}
	}
	return resolved.judge(cells, min(look, len(resolved.Looks)-1), v.Retired)
}
