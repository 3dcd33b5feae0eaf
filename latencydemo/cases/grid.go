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

// The kinds of Evidence.
const (
	EvidenceCPU     Evidence = grid.EvidenceCPU
	EvidenceKernel  Evidence = grid.EvidenceKernel
	EvidenceIdle    Evidence = grid.EvidenceIdle
	EvidenceCwnd    Evidence = grid.EvidenceCwnd
	EvidenceBuffers Evidence = grid.EvidenceBuffers
)

// Investigation says how the cells of a Grid serve the search for what holds one case back.
type Investigation = grid.Investigation

// Suspect is one change of the case of an Investigation.
type Suspect = grid.Suspect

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
