package cells

import (
	"cmp"
	"strconv"
)

// column is one column of a results table. Each row of the table shows one Cell, which holds the
// repeated trials of one benchmark.
type column struct {
	head      string
	left      bool // aligned left
	droppable bool // may be left out if the table is too wide
	text      func(*Cell) string
}

// figureColumns returns the columns of measured results, from left to right.
func (s *section) figureColumns() []column {
	// A comparison with other brokers needs extra columns, so more of the usual ones become droppable.
	otherSystems := MeasuresOtherSystems(s.cells)

	columns := []column{{head: s.mainHead(), left: true, text: mainText}}
	if s.ceilings != nil {
		columns = append(columns, column{head: "of relay", text: s.ceilingText})
	}
	columns = append(columns,
		column{head: "slowest", droppable: otherSystems, text: slowestText},
		column{head: "spread", text: mainSpreadText},
		column{head: "n", text: validCountText},
		column{head: "inv", text: invalidCountText},
		column{head: "noisy", droppable: otherSystems, text: noisyCountText},
		column{head: "slow modes", left: true, droppable: otherSystems, text: slowModesText},
	)
	if s.kind == latencySection || s.kind == queueingSection {
		columns = append(columns, column{head: "p99", text: p99Text})
	}
	if s.kind != capacitySection {
		columns = append(columns, column{head: "msg/s", droppable: true, text: rateText})
	}
	if s.kind == throughputSection || otherSystems {
		columns = append(columns, column{head: "CPU s/GB", text: cpuText})
	}
	if otherSystems {
		columns = append(columns,
			column{head: "broker MB", text: (*Cell).BrokerMBText},
			column{head: "lost", text: (*Cell).LostText},
		)
	}
	return append(columns, column{head: "publishable", left: true, text: s.publishableText})
}

// mainHead returns the heading of the main figure and its confidence interval.
func (s *section) mainHead() string {
	switch s.kind {
	case throughputSection:
		return "delivered [95 %]"
	case capacitySection:
		return "capacity [95 %]"
	}
	return "p50 [95 %]"
}

func mainText(c *Cell) string         { return c.Main.String() }
func slowestText(c *Cell) string      { return unitOfFigure(c.Main).Number(c.Main.Worst) }
func mainSpreadText(c *Cell) string   { return spreadText(c.Main.Spread) }
func validCountText(c *Cell) string   { return trialsText(c.Main, c.N) }
func invalidCountText(c *Cell) string { return strconv.Itoa(c.Invalid + c.Failed) }
func noisyCountText(c *Cell) string   { return strconv.Itoa(c.Noisy) }
func slowModesText(c *Cell) string    { return shareText(c.SlowModes) }
func p50Text(c *Cell) string          { return medianWithUnit(c.P50, c.N) }
func p99Text(c *Cell) string          { return medianWithUnit(c.P99, c.N) }
func rateText(c *Cell) string         { return medianText(c.Rate, c.N) }
func cpuText(c *Cell) string          { return medianText(c.CPUPerGB, c.N) }

func (s *section) ceilingText(c *Cell) string     { return s.ceilings[c.ID].Text }
func (s *section) publishableText(c *Cell) string { return c.verdictText(s.commonCaveats) }

// factorTable returns a table with a column for each factor, such as the payload, followed by the
// figures.
func (s *section) factorTable(factors []factor, figures []column) TextTable {
	var columns []column
	for _, f := range factors {
		columns = append(columns, column{
			head: cmp.Or(f.head, f.name),
			left: !s.isNumeric(f),
			text: f.levelOf,
		})
	}
	return s.table(append(columns, figures...))
}

// table returns a table with one row for each cell.
func (s *section) table(columns []column) TextTable {
	var t TextTable
	for _, col := range columns {
		t.Heads = append(t.Heads, col.head)
		t.Left = append(t.Left, col.left)
	}
	for i := range s.cells {
		var row []string
		for _, col := range columns {
			row = append(row, col.text(&s.cells[i]))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// isNumeric reports whether every level of f is either a number or "-" (not set).
func (s *section) isNumeric(f factor) bool {
	for i := range s.cells {
		level := f.levelOf(&s.cells[i])
		if _, err := strconv.ParseFloat(level, 64); err != nil && level != noLevel {
			return false
		}
	}
	return true
}
