package claim

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/runrecord"
)

// CheckPages verifies that the benchmark figures in Markdown documents are backed by measurements.
// Each path is a Markdown file or a directory of such files.
//
// The check has two steps. A figure in a document must match the claim that it names, which is a
// saved result in dir/NAME.json. The claim must in turn match its session, the directory with the
// records of the original benchmark runs.
//
// CheckPages returns the problems found and the number of distinct claims quoted.
func CheckPages(dir string, paths ...string) (problems []Problem, quoted int, err error) {
	files, err := markdownFiles(paths)
	if err != nil {
		return nil, 0, err
	}
	claims := claimCache{dir: dir, byName: map[string]cachedClaim{}}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, 0, err
		}
		page := Page{Name: file, Text: string(text)}
		problems = append(problems, page.Check(claims.find)...)
	}
	return problems, len(claims.byName), nil
}

// markdownFiles replaces each directory in paths with the *.md files in the directory. Other paths
// are returned unchanged.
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

// claimCache reads and verifies each claim only once, because many figures can quote one claim.
type claimCache struct {
	dir    string
	byName map[string]cachedClaim
}

type cachedClaim struct {
	claim *Claim
	err   error
}

func (c *claimCache) find(name string) (*Claim, error) {
	entry, cached := c.byName[name]
	if !cached {
		entry.claim, entry.err = readChecked(filepath.Join(c.dir, name+".json"))
		c.byName[name] = entry
	}
	return entry.claim, entry.err
}

// readChecked reads a claim and verifies it against the records of its session. An unreadable
// record is also an error.
func readChecked(file string) (*Claim, error) {
	c, err := Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no %s", file)
	}
	if err != nil {
		return nil, err
	}
	records, skippedLines, err := readSessionRecords(c.SessionDir(file))
	if err != nil {
		return nil, err
	}
	mismatch := c.Check(records)
	unreadable := errors.Join(skippedLines...)
	return c, errors.Join(mismatch, unreadable)
}

// readSessionRecords returns the records of the session in dir, and an error for each line that had
// to be skipped.
func readSessionRecords(dir string) (records []*runrecord.Record, skippedLines []error, err error) {
	session, err := runrecord.ReadSession(dir)
	if err != nil {
		return nil, nil, err
	}
	onSkipped := func(format string, args ...any) {
		skippedLines = append(skippedLines, fmt.Errorf(format, args...))
	}
	onRecord := func(_ int, r *runrecord.Record) error {
		records = append(records, r)
		return nil
	}
	reader := runrecord.NewSessionReader(onSkipped)
	if _, err := reader.Records(session, session.RecordsPath(), onRecord); err != nil {
		return nil, nil, err
	}
	return records, skippedLines, nil
}

// Check compares the claim with the records of its session. It returns an error if a run that the
// claim lists is missing, is invalid or measured a different value.
func (c *Claim) Check(records []*runrecord.Record) error {
	byRunID := map[string]*runrecord.Record{}
	for _, r := range records {
		byRunID[r.RunID] = r
	}
	if err := c.Head.checkRuns(c.Metric, byRunID); err != nil {
		return err
	}
	if c.Base == nil { // the claim compares nothing
		return nil
	}
	return c.Base.checkRuns(c.Metric, byRunID)
}

func (s *Side) checkRuns(metric runrecord.Metric, byRunID map[string]*runrecord.Record) error {
	for i, id := range s.Runs {
		r := byRunID[id]
		if r == nil {
			return fmt.Errorf("the session lacks run %s of %s", id, s.Name)
		}
		if !r.Valid {
			return fmt.Errorf("run %s of %s is invalid", id, s.Name)
		}
		recorded, claimed := value(metric, r), s.Values[i]
		if recorded != claimed {
			return fmt.Errorf("run %s of %s has %s %v, and the claim has %v",
				id, s.Name, metric, recorded, claimed)
		}
	}
	return nil
}
