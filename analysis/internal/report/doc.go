// Package report renders benchmark results as a single, self-contained HTML page. Load reads the sessions,
// Report.Page fills in a Page with preformatted text and charts, and Page.Write renders it. Scripts, styles
// and data are embedded, so the page works offline.
//
// A report covers a session, which measures several benchmark cases. Each run of a case is a trial, and a
// cell summarises the trials of one case.
package report
