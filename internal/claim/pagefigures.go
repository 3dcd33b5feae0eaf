package claim

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// Page is a Markdown document to be checked for benchmark figures that no measurement supports. Each figure must be followed
// by a marker that names a claim (a saved measurement):
//
//	0.996 [0.962, 1.042] n=12<!-- claim relay-4k -->
//
// The marker covers every number back to the start of the clause or table cell, and each number must match the claim.
// Intervals, rates, percentiles, CPU costs and sample sizes without a marker are errors. Limits, such as "at most 4 MB/s",
// need no marker.
//
// A code block with program output needs a comment above the block: <!-- run ID --> or <!-- verdict --> for real output,
// which other tests verify, or <!-- example --> if the figures only illustrate the format.
type Page struct {
	Name string
	Text string
}

// Problem is a mistake on a page, such as a figure without a marker, or a figure that does not match its claim.
type Problem struct {
	Page string
	Line int
	Text string
}

func (p Problem) String() string { return fmt.Sprintf("%s:%d: %s", p.Page, p.Line, p.Text) }

// Check returns the problems on the page. It calls find to look up a claim by name.
func (p Page) Check(find func(name string) (*Claim, error)) []Problem {
	c := &checker{page: p.Name, find: find}
	for _, b := range blocks(p.Text) {
		c.checkBlock(b)
	}
	return c.problems
}

// block is a part of a page that is checked as a unit.
type block struct {
	kind blockKind
	line int // number of the first line, starting at 1
	text string
}

type blockKind int

const (
	prose    blockKind = iota // a paragraph or a list item
	tableRow                  // such as | a | b |
	code                      // a line of output, or an indented block
)

var (
	listItem      = regexp.MustCompile(`^\s*([-*]|\d+\.) `)
	sourceComment = regexp.MustCompile(`^<!-- (run [^>]+|verdict|example) -->$`)
)

// blocks splits a page into blocks. It skips fenced code in a language other than text, such as sh, and fenced code below a
// sourceComment.
func blocks(text string) []block {
	var all []block
	language := ""     // language of the current fenced code block; "" outside such a block
	hasSource := false // whether a comment names the source of the next code block
	continues := false // whether the next line can belong to the last block
	for i, line := range strings.Split(text, "\n") {
		trimmed := strings.TrimSpace(line)
		afterFence, isFence := strings.CutPrefix(trimmed, "```")
		switch {
		case language != "" && isFence:
			language, hasSource, continues = "", false, false
		case language != "":
			if language == "text" && !hasSource {
				all = append(all, block{code, i + 1, line})
			}
		case isFence:
			language = cmp.Or(afterFence, "text")
		case trimmed == "":
			continues = false
		case sourceComment.MatchString(trimmed):
			hasSource = true
		case strings.HasPrefix(trimmed, "|"):
			all = append(all, block{tableRow, i + 1, trimmed})
			hasSource, continues = false, false
		case continues && !listItem.MatchString(line):
			all[len(all)-1].text += "\n" + line
		default:
			kind := prose
			if strings.HasPrefix(line, "    ") {
				kind = code
			}
			all = append(all, block{kind, i + 1, line})
			hasSource, continues = false, true
		}
	}
	return all
}

// split cuts a block in two at a byte offset in its text.
func (b block) split(offset int) (before, after block) {
	before, after = b, b
	before.text, after.text = b.text[:offset], b.text[offset:]
	after.line += strings.Count(before.text, "\n")
	return before, after
}

// checker checks the blocks of a page in order and collects the problems.
type checker struct {
	page            string
	find            func(name string) (*Claim, error)
	problems        []Problem
	measuredColumns []bool // per column of the current table: whether it holds measurements; nil outside a table
}

// report adds a problem on the first line of a block.
func (c *checker) report(b block, format string, args ...any) {
	c.problems = append(c.problems, Problem{c.page, b.line, fmt.Sprintf(format, args...)})
}

// number matches 12, 1.5 and 1,234.5.
const number = `\d+(?:,\d{3})*(?:\.\d+)?`

var (
	claimMarker = regexp.MustCompile(`<!-- claim (\S+) -->`)
	// notProse matches inline code, link targets and HTML comments.
	notProse = regexp.MustCompile("`[^`]*`|\\]\\([^)]*\\)|<!--(?s:.*?)-->")
	// measuredHeading matches the heading of a table column that holds measurements.
	measuredHeading = regexp.MustCompile(`\b([kMG]?B|messages|msg)/s\b|\bs/GB\b|\bp\d+\b|\bratio\b|\binterval\b|^n\b`)
	// measuredFigure matches a figure that looks like a measurement. After limitWords, such a figure is a limit instead.
	measuredFigure = regexp.MustCompile(`\[` + number + `[kM]?, ` + number + `[kM]?\]` + // interval
		`|\bn=\d+` + // sample size
		`|\b(?:p\d+(?:\.\d+)?|median)(?: latency)?(?: (?:is|was|of))? ` + number + // percentile
		`|` + number + `k? ?(?:[kMG]?B|messages|msg)/s\b` + // rate
		`|` + number + ` s/GB\b`) // CPU cost
	limitWords = regexp.MustCompile(`(?i)\bat (most|least)\s+$`)
	// anyNumber matches any number (group 1) and, optionally, a unit that a claim may have (group 2).
	anyNumber = regexp.MustCompile(`(?:^|[^\w.,])(` + number + `)` +
		`([kM]? ?(?:%|[A-Za-z]+/[A-Za-z]+|[nuµm]?s\b|(?:nano|micro|milli)?seconds?\b)|[kM]\b)?`)
	clauseEnd = regexp.MustCompile(`[.;:]\s`)
)

func (c *checker) checkBlock(b block) {
	if b.kind != tableRow {
		c.measuredColumns = nil // the last table has ended
	}
	if b.kind == code {
		if figure := measuredFigure.FindString(b.text); figure != "" {
			c.report(b, "%s: no source above the code block", figure)
		}
		return
	}
	b.text = notProse.ReplaceAllStringFunc(b.text, blankUnlessMarker)
	if b.kind == prose {
		c.checkText(b, false)
		return
	}
	c.checkTableRow(b)
}

// checkTableRow checks each cell of a row. The first row of a table is the heading, which determines measuredColumns.
func (c *checker) checkTableRow(b block) {
	isHeading := c.measuredColumns == nil
	for i, text := range strings.Split(strings.Trim(b.text, "|"), "|") {
		b.text = strings.TrimSpace(text)
		if isHeading {
			c.measuredColumns = append(c.measuredColumns, measuredHeading.MatchString(b.text))
		} else {
			c.checkText(b, i < len(c.measuredColumns) && c.measuredColumns[i])
		}
	}
}

// blankUnlessMarker replaces everything but line breaks with spaces. It returns claim markers unchanged.
func blankUnlessMarker(text string) string {
	if claimMarker.MatchString(text) {
		return text
	}
	return strings.Map(func(r rune) rune {
		if r == '\n' {
			return r
		}
		return ' '
	}, text)
}

// checkText checks a paragraph or a table cell. If allMeasured is set, every number counts as a measurement.
func (c *checker) checkText(rest block, allMeasured bool) {
	for {
		marker := claimMarker.FindStringSubmatchIndex(rest.text)
		if marker == nil {
			c.checkUnquoted(rest, allMeasured)
			return
		}
		name := rest.text[marker[2]:marker[3]]
		before, _ := rest.split(marker[0])
		unquoted, quoted := before.split(clauseStart(before.text))
		c.checkUnquoted(unquoted, allMeasured)
		c.checkQuoted(quoted, name)
		_, rest = rest.split(marker[1])
	}
}

// clauseStart returns the offset of the last clause in text. A clause starts after a full stop, a colon, a semicolon or an
// unclosed parenthesis.
func clauseStart(text string) int {
	begin := 0
	if ends := clauseEnd.FindAllStringIndex(text, -1); len(ends) > 0 {
		begin = ends[len(ends)-1][1]
	}
	depth := 0 // number of unmatched closing parentheses to the right of i
	for i := len(text) - 1; i >= begin; i-- {
		switch text[i] {
		case ')':
			depth++
		case '(':
			if depth == 0 {
				return i + 1
			}
			depth--
		}
	}
	return begin
}

// checkUnquoted reports measured figures in a text that no marker covers.
func (c *checker) checkUnquoted(b block, allMeasured bool) {
	figures := measuredFigure.FindAllStringIndex(b.text, -1)
	if allMeasured && len(figures) == 0 {
		figures = anyNumber.FindAllStringIndex(b.text, -1)
	}
	for _, match := range figures {
		before, figure := b.split(match[0])
		if !limitWords.MatchString(before.text) {
			c.report(figure, "%s: no claim", strings.TrimSpace(b.text[match[0]:match[1]]))
		}
	}
}

// checkQuoted reports every number in b that does not match the named claim.
func (c *checker) checkQuoted(b block, name string) {
	claim, err := c.find(name)
	if err != nil {
		c.report(b, "claim %s: %v", name, err)
		return
	}
	numbers := anyNumber.FindAllStringSubmatchIndex(b.text, -1)
	if len(numbers) == 0 {
		c.report(b, "claim %s: no number before the marker", name)
	}
	for _, match := range numbers {
		digits, unit := b.text[match[2]:match[3]], ""
		if hasUnit := match[4] >= 0; hasUnit {
			unit = b.text[match[4]:match[5]]
		}
		if !claim.Has(digits, unit) {
			_, figure := b.split(match[2])
			c.report(figure, "%s%s is not in claim %s: %s", digits, unit, name, claim)
		}
	}
}
