// Package display formats numbers, and lays out text for a terminal within Width.
//
// A Page is the summary of one run, with a label before each line. A Document is the table of a matrix, in plain text or
// Markdown. Comparisons use package doc.
package display
