package aggregate

import (
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/runrecord"
)

// Writer writes two tables from the records of benchmark runs. The runs table gets its rows as the records arrive. The cells
// table is written at the end. A cell sums up all runs of one case with the same build, host and settings. A Writer is not safe
// for concurrent use.
type Writer struct {
	runsTable  *table[run]  // nil if it is not wanted
	cellsTable *table[cell] // nil if it is not wanted
	grouper    *cells.Grouper
	origins    map[string]*origin // where the runs of a cell come from, by cell id
}

// NewWriter returns a Writer for the format. RunsTo or cellsTo may be nil to leave out that table.
func NewWriter(runsTo, cellsTo io.Writer, format Format) *Writer {
	w := &Writer{grouper: cells.NewGrouper(), origins: map[string]*origin{}}
	w.grouper.KeepHistograms = cellsTo != nil // only the cells table shows them
	if runsTo != nil {
		w.runsTable = newTable(runsTo, format, "runs", runColumns)
	}
	if cellsTo != nil {
		w.cellsTable = newTable(cellsTo, format, "cells", cellColumns)
	}
	return w
}

// Add writes the record's row in the runs table, and adds the record to its cell.
func (w *Writer) Add(r *load.Record) error {
	id := w.grouper.Add(r.Record)
	o := w.origins[id]
	if o == nil {
		o = &origin{}
		w.origins[id] = o
	}
	if r.Cell != "" && !slices.Contains(o.names, r.Cell) { // the name of the case in its session
		o.names = append(o.names, r.Cell)
	}
	if s := r.Session.SessionID; !slices.Contains(o.sessions, s) {
		o.sessions = append(o.sessions, s)
	}
	if w.runsTable == nil {
		return nil
	}
	return w.runsTable.writeRow(run{Record: r, cellID: id})
}

// Cells returns the cells of all records, in the order of their first records.
func (w *Writer) Cells() []cells.Cell { return w.grouper.Cells() }

// Close writes the rows of the cells table, and ends both tables. The caller got the cells from Cells, and may have sorted
// them. Close does not close the underlying writers.
func (w *Writer) Close(sorted []cells.Cell, say load.Say) error {
	if w.cellsTable != nil {
		if err := w.writeCells(sorted, say); err != nil {
			return err
		}
		if err := w.cellsTable.close(); err != nil {
			return err
		}
	}
	if w.runsTable != nil {
		return w.runsTable.close()
	}
	return nil
}

func (w *Writer) writeCells(all []cells.Cell, say load.Say) error {
	latencies := mergeLatencies(all, say)
	ceilings := cells.Ceilings(all) // compares cells with a minimal relay, which shows the most that a broker could reach
	for i := range all {
		id := all[i].ID
		row := cell{Cell: &all[i], origin: w.origins[id], endToEnd: latencies[i]}
		if c, ok := ceilings[id]; ok && !math.IsNaN(c.Share) { // NaN if the cell has no relay to compare with
			row.shareOfRelay = &c.Share
		}
		if err := w.cellsTable.writeRow(row); err != nil {
			return err
		}
	}
	return nil
}

// mergeLatencies returns, for each cell, the latencies of all its messages, from the histograms of its runs. They are nil if
// the runs have no histograms, or damaged ones, which it reports through say.
func mergeLatencies(all []cells.Cell, say load.Say) []*runrecord.Distribution {
	merged := make([]*runrecord.Distribution, len(all))
	failed := make([]error, len(all)) // reported at the end, in the order of the cells
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0)) // merging only computes, so more goroutines than cores would not help
	for i := range all {
		g.Go(func() error {
			if d, err := all[i].EndToEnd(); err != nil {
				failed[i] = fmt.Errorf("cell %s: no merged histogram: %w", all[i].Key, err)
			} else if d.N > 0 {
				merged[i] = &d
			}
			return nil
		})
	}
	_ = g.Wait() // the errors are in failed
	for _, err := range failed {
		if err != nil {
			say("%v", err)
		}
	}
	return merged
}
