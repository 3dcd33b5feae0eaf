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

// Writer converts the records of benchmark runs to two tables. The runs table has one row per record and is written as the
// records arrive. The cells table has one row per cell (all runs with the same benchmark case, build, host and settings) and
// is written by Close.
//
// Call Add for each record, then pass the result of Cells to Close. A Writer is not safe for concurrent use.
type Writer struct {
	runsTable  *table[run]  // nil if not requested
	cellsTable *table[cell] // nil if not requested
	grouper    *cells.Grouper
	origins    map[string]*origin // case names and session ids, keyed by cell id
}

// NewWriter returns a Writer that writes the runs table to runsOut and the cells table to cellsOut. A nil writer omits its
// table.
func NewWriter(runsOut, cellsOut io.Writer, format Format) *Writer {
	w := &Writer{grouper: cells.NewGrouper(), origins: map[string]*origin{}}
	w.grouper.KeepHistograms = cellsOut != nil // only the cells table uses histograms
	if runsOut != nil {
		w.runsTable = newTable(runsOut, format, "runs", runColumns)
	}
	if cellsOut != nil {
		w.cellsTable = newTable(cellsOut, format, "cells", cellColumns)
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
	if r.Cell != "" && !slices.Contains(o.names, r.Cell) { // r.Cell is the session's name for the case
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

// Close writes the cells table and flushes both tables. The argument must be the result of Cells, in the desired row order.
// Close does not close the underlying writers.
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

// writeCells writes one row per cell. Cells with damaged histograms are logged through say.
func (w *Writer) writeCells(all []cells.Cell, say load.Say) error {
	latencies := mergeLatencies(all, say)
	// A ceiling compares a cell with a minimal relay, whose performance is an upper bound for any broker.
	ceilings := cells.Ceilings(all)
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

// mergeLatencies merges the latency histograms of each cell's runs, in parallel, and returns one distribution per cell. An
// entry is nil if the histograms are missing or damaged. Damaged histograms are logged through say.
func mergeLatencies(all []cells.Cell, say load.Say) []*runrecord.Distribution {
	merged := make([]*runrecord.Distribution, len(all))
	errs := make([]error, len(all)) // reported at the end, in the order of the cells
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0)) // merging is CPU-bound
	for i := range all {
		g.Go(func() error {
			if d, err := all[i].EndToEnd(); err != nil {
				errs[i] = fmt.Errorf("cell %s: no merged histogram: %w", all[i].Key, err)
			} else if d.N > 0 {
				merged[i] = &d
			}
			return nil
		})
	}
	_ = g.Wait() // always nil: errors are collected in errs
	for _, err := range errs {
		if err != nil {
			say("%v", err)
		}
	}
	return merged
}
