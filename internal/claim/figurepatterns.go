package claim

import (
	"regexp"
)

// The patterns by which Page.Check recognises benchmark figures in a text.
const (
	// number matches 12, 1.5 and 1,234.5.
	number = `\d+(?:,\d{3})*(?:\.\d+)?`
	// rateUnit matches MB/s and msg/s.
	rateUnit = `(?:[kMG]?B|messages|msg)/s\b`

	// intervalFigure matches "[0.96, 1.04]".
	intervalFigure = `\[` + number + `[kM]?, ` + number + `[kM]?\]`
	// sampleSizeFigure matches "n=12".
	sampleSizeFigure = `\bn=\d+`
	// percentileFigure matches "p99 310" and "median latency is 115".
	percentileFigure = `\b(?:p\d+(?:\.\d+)?|median)(?: latency)?(?: (?:is|was|of))? ` + number
	// rateFigure matches "40 MB/s" and "12k msg/s".
	rateFigure = number + `k? ?` + rateUnit
	// cpuCostFigure matches "3.1 s/GB".
	cpuCostFigure = number + ` s/GB\b`

	// timeUnit matches us, ms and seconds.
	timeUnit = `[nuµm]?s\b|(?:nano|micro|milli)?seconds?\b`
	// anyUnit matches the text after a number if it is a unit that a claim may have, or a bare k or M.
	anyUnit = `[kM]? ?(?:%|[A-Za-z]+/[A-Za-z]+|` + timeUnit + `)|[kM]\b`
)

var (
	// measuredFigure matches a figure that looks like a measurement.
	measuredFigure = regexp.MustCompile(
		intervalFigure + `|` + sampleSizeFigure + `|` + percentileFigure + `|` + rateFigure + `|` + cpuCostFigure)

	// limitWords matches the end of a text after which a figure is a limit, not a measurement.
	limitWords = regexp.MustCompile(`(?i)\bat (most|least)\s+$`)

	// measuredHeading matches the heading of a table column that holds measurements.
	measuredHeading = regexp.MustCompile(`\b` + rateUnit + `|\bs/GB\b|\bp\d+\b|\bratio\b|\binterval\b|^n\b`)

	// anyNumber matches a number that is not the end of a word, and its unit if it has one.
	anyNumber   = regexp.MustCompile(`(?:^|[^\w.,])(?P<digits>` + number + `)(?P<unit>` + anyUnit + `)?`)
	digitsGroup = anyNumber.SubexpIndex("digits")
	unitGroup   = anyNumber.SubexpIndex("unit")
)

// submatch returns the part of text that a group matched and its offset, or "" and -1 if the group
// is absent. The match must have the form that Regexp.FindStringSubmatchIndex returns.
func submatch(text string, match []int, group int) (part string, offset int) {
	start, end := match[2*group], match[2*group+1]
	if start < 0 {
		return "", -1
	}
	return text[start:end], start
}
