package advice

import "slices"

// ByRemoval returns the ways to mend a refused case by leaving out as few of its given factors as possible. accepts asks the
// planner. blamed, which may be "", is tried first, then the length, which is the least loss, and then the rate, which may be too high.
// What is measured stays, because without it the answer would be to another question.
func ByRemoval(given []string, blamed string, accepts func(Change) bool) (ways Advice) {
	const mostRemoved, mostWays, mostTries = 4, 2, 300
	given = slices.DeleteFunc(slices.Clone(given), func(f string) bool { return f == "system" || f == "setup" })
	for _, first := range []string{"rate", "duration", "total", blamed} {
		if i := slices.Index(given, first); i > 0 {
			given = slices.Insert(slices.Delete(given, i, i+1), 0, first)
		}
	}
	tries := 0
	var try func(chosen, rest []string, more int)
	try = func(chosen, rest []string, more int) {
		if more == 0 {
			if tries++; accepts(Without(chosen...).Change) {
				ways = append(ways, Without(chosen...))
			}
			return
		}
		for i := 0; i < len(rest) && len(ways) < mostWays && tries < mostTries; i++ {
			try(append(slices.Clip(chosen), rest[i]), rest[i+1:], more-1)
		}
	}
	for n := 1; n <= mostRemoved && ways == nil; n++ {
		try(nil, given, n)
	}
	return ways
}
