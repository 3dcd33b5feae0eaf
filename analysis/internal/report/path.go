package report

import (
	"net/url"
	"path/filepath"
	"strings"

	"felix/analysis/internal/load"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// defaultPath returns where the page about the subjects belongs, which is beside the first of them. Only the page of one whole
// session or run is called report.html, so that pages about different subjects never replace each other.
func defaultPath(subjects []load.Found) string {
	first := subjects[0]
	if len(subjects) == 1 && first.State == "" {
		return first.Session.OutputPath("report") + ".html"
	}
	return filepath.Join(first.Session.OutputDir(), "report-"+strings.Join(phrase.Each(subjects, idOf), "-vs-")+".html")
}

// idOf names a subject in a file name. The user's name for it, such as HEAD, may mean another session tomorrow.
func idOf(f load.Found) string {
	id := f.Session.FileID()
	switch s := f.Session; {
	case s.OnlyRun != "":
		id = store.ShortID(s.OnlyRun)
	case s.OnlyFile != "": // it has the id of its first record, with which another file may begin too
		id = s.Name() + "-" + id
	}
	if f.State != "" {
		id += "@" + f.State
	}
	return url.PathEscape(id)
}
