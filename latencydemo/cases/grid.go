package cases

import "felix/internal/plan/grid"

// Grid is a parsed grid file: its Cells, and the Questions that they answer.
type Grid = grid.Grid

// DurationModel estimates how long trials and grids take.
type DurationModel = grid.DurationModel

// Question is what a grid asks about one factor, with an answer for each Trend.
type Question = grid.Question

// Evidence is what the records must show before a Question draws a conclusion.
type Evidence = grid.Evidence

// Trend is the shape of a metric over the levels of a factor.
type Trend = grid.Trend

// The named values of Trend.
const (
	Flat    Trend = grid.Flat
	Rises   Trend = grid.Rises
	Falls   Trend = grid.Falls
	Peaks   Trend = grid.Peaks
	Dips    Trend = grid.Dips
	Unclear Trend = grid.Unclear
)

// Server is what the cells of a Grid must know of the server that the user names.
type Server = grid.Server

// Choice is what a command line says about the cases of a Grid.
type Choice = grid.Choice

// Level is what a flag of the case says in a Choice.
type Level = grid.Level

// KeepServer says which servers stay up between the trials of a Grid's cell.
type KeepServer = grid.KeepServer
