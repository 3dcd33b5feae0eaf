package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"felix/analysis/internal/load"
	"felix/internal/runrecord"
)

// copySession implements "analysis claim --keep". It copies a session, the directory of benchmark records
// behind a claim, into dir, so that the claim can still be checked after the original is deleted. The copy
// omits binaries, timelines and histograms, which account for most of the size.
func copySession(s *runrecord.Session, dir string, say load.Say) error {
	if isSameDir(dir, s.Dir) {
		return nil // the session is already in place
	}
	records, err := runrecord.NewSessionReader(say).All(s, runrecord.RecordsFile)
	if err != nil {
		return err
	}
	copied := *s // WriteSession overwrites the Dir field
	if err := runrecord.WriteSession(dir, &copied); err != nil {
		return fmt.Errorf("--keep: %w", err)
	}
	if err := writeTrimmedRecords(dir, records); err != nil {
		return err
	}
	return copyExperimentFile(s.Dir, dir)
}

// isSameDir reports whether both paths exist and name the same directory.
func isSameDir(a, b string) bool {
	aInfo, err := os.Stat(a)
	if err != nil {
		return false
	}
	bInfo, err := os.Stat(b)
	return err == nil && os.SameFile(aInfo, bInfo)
}

// writeTrimmedRecords writes the records file of the copy in dir.
func writeTrimmedRecords(dir string, records []*runrecord.Record) error {
	var lines []byte
	for _, r := range records {
		line, err := trimForClaim(r).Encode()
		if err != nil {
			return err
		}
		lines = append(lines, line...)
	}
	return os.WriteFile(filepath.Join(dir, runrecord.RecordsFile), lines, 0o644)
}

// trimForClaim reduces a record to the data needed to check a claim and the validity of the run.
// The caller must not use r afterwards, because default settings are deleted from its maps.
func trimForClaim(r *runrecord.Record) *runrecord.Record {
	short := withoutHistograms(r.Summary()) // Summary drops timelines and connections
	deleteDefaultSettings(short.Config.Broker)
	deleteDefaultSettings(short.Config.Client)
	deleteDefaultSettings(short.Config.Transport)
	short.Files = []runrecord.File{} // copySession does not copy the run's files
	short.Trimmed = append(short.Trimmed,
		"time lines, connections, histograms and settings at their default: left out by analysis claim --keep")
	return short
}

func deleteDefaultSettings(settings map[string]runrecord.Setting) {
	maps.DeleteFunc(settings, func(_ string, s runrecord.Setting) bool { return s.From == "default" })
}

// copyExperimentFile copies the description of an A/B comparison, if the session has one.
func copyExperimentFile(fromDir, toDir string) error {
	data, err := os.ReadFile(filepath.Join(fromDir, runrecord.ExperimentFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(toDir, runrecord.ExperimentFile), data, 0o644)
}
