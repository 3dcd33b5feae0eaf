package claim

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/runrecord"
)

// CheckPages verifies that the benchmark figures in Markdown documents are backed by measurements. Each path is a Markdown
// file or a directory of such files.
//
// A document quotes a claim (a saved figure) by name, and the claim is read from dir/NAME.json. Every quoted claim is in turn
// checked against its session, the directory with the records of the original benchmark runs. CheckPages returns the problems
// found and the number of distinct claims quoted.
func CheckPages(dir string, paths ...string) (problems []Problem, quoted int, err error) {
	pages, err := markdownFiles(paths)
	if err != nil {
		return nil, 0, err
	}
	type result struct {
		claim *Claim
		err   error
	}
	cache := map[string]result{} // keyed by claim name, because many figures can quote one claim
	find := func(name string) (*Claim, error) {
		r, cached := cache[name]
		if !cached {
			r.claim, r.err = readChecked(filepath.Join(dir, name+".json"))
			cache[name] = r
		}
		return r.claim, r.err
	}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			return nil, 0, err
		}
		problems = append(problems, Page{Name: page, Text: string(text)}.Check(find)...)
	}
	return problems, len(cache), nil
}

// markdownFiles replaces each directory in paths with the *.md files in the directory. Other paths are returned unchanged.
func markdownFiles(paths []string) ([]string, error) {
	var files []string
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			files = append(files, path)
			continue
		}
		matches, err := filepath.Glob(filepath.Join(path, "*.md"))
		if err != nil || len(matches) == 0 {
			return nil, errors.Join(fmt.Errorf("%s: no *.md file", path), err)
		}
		files = append(files, matches...)
	}
	return files, nil
}

// readChecked reads a claim and verifies it against the records of its session. An unreadable record is also an error.
func readChecked(file string) (*Claim, error) {
	c, err := Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no %s", file)
	}
	if err != nil {
		return nil, err
	}
	session, err := runrecord.ReadSession(c.SessionDir(file))
	if err != nil {
		return nil, err
	}
	var skipped []error
	reader := runrecord.NewSessionReader(func(format string, args ...any) {
		skipped = append(skipped, fmt.Errorf(format, args...))
	})
	var records []*runrecord.Record
	_, err = reader.Records(session, session.RecordsPath(), func(_ int, r *runrecord.Record) error {
		records = append(records, r)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return c, errors.Join(c.Check(records), errors.Join(skipped...))
}

// Check compares the claim with the records of its session. It returns an error if a run that the claim lists is
// missing, is invalid or measured a different value.
func (c *Claim) Check(records []*runrecord.Record) error {
	byID := map[string]*runrecord.Record{}
	for _, r := range records {
		byID[r.RunID] = r
	}
	for _, s := range []*Side{&c.Head, c.Base} {
		if s == nil { // a claim can lack a base
			continue
		}
		for i, id := range s.Runs {
			r := byID[id]
			switch {
			case r == nil:
				return fmt.Errorf("the session lacks run %s of %s", id, s.Name)
			case !r.Valid:
				return fmt.Errorf("run %s of %s is invalid", id, s.Name)
			case value(c.Metric, r) != s.Values[i]:
				return fmt.Errorf("run %s of %s has %s %v, and the claim has %v",
					id, s.Name, c.Metric, value(c.Metric, r), s.Values[i])
			}
		}
	}
	return nil
}
