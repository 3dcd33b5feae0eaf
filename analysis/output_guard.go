package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/cli"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// sessionFiles lists the files of a session that only measuring can bring back.
var sessionFiles = []string{
	store.SessionFile, store.RecordsFile, store.GridFile, store.TargetFile, store.CalibrationFile, store.CapacityFile,
	store.ExperimentFile, store.ProfiledFile,
}

// refuseMeasurements returns an error if writing to path would replace records, or the description of a session.
func refuseMeasurements(path string) error {
	file, _ := filepath.EvalSymlinks(path) // "" for a new file
	info, _ := os.Stat(file)
	if info == nil || !info.Mode().IsRegular() { // reading a pipe would block
		return nil
	}
	ofSession := slices.Contains(sessionFiles, filepath.Base(file)) && isSessionDir(filepath.Dir(file))
	if ofSession || beginsWithRecord(file) {
		return cli.Usagef("write to another file", "%s holds measured data, which the output would replace", path)
	}
	return nil
}

// refuseSessionCharts returns an error if dir has the charts of a session.
func refuseSessionCharts(dir string) error {
	dir, err := filepath.Abs(dir)
	if err == nil && filepath.Base(dir) == chartsDir && isSessionDir(filepath.Dir(dir)) {
		return cli.Usagef("draw into another directory", "%s is for the charts of that session alone", dir)
	}
	return err
}

func isSessionDir(dir string) bool {
	_, err := store.ReadSession(dir)
	return err == nil
}

func beginsWithRecord(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	want := []byte(`{"schema":"` + runrecord.Schema + `"`)
	start := make([]byte, len(want))
	_, err = io.ReadFull(file, start)
	return err == nil && bytes.Equal(start, want)
}
