// Testreport reads the output of go test -json for .ci/run. It prints what a plain go test would, or with -v all output, and
// appends to a file what was not tested:
//
//	go test -json ./... | testreport [-v] FILE NAMES
//
// Each line of FILE begins with "skipped", "disturbed" or "expected" and a space, and names the tests that share a reason. NAMES gets
// the test functions whose skip was not expected, one in each line, for another try. Go's cache of results keeps the
// output of a package, so its skipped tests are also listed if it does not run again.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
)

func main() {
	verbose := flag.Bool("v", false, "also print the output of tests that pass")
	flag.Parse()
	if err := run(*verbose, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(2)
	}
}

func run(verbose bool, args []string) error {
	if len(args) != 2 {
		return errors.New("usage: go test -json ./... | testreport [-v] FILE NAMES")
	}
	gaps, readErr := report(os.Stdin, os.Stdout, verbose)
	file, err := os.OpenFile(args[0], os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	namesErr := os.WriteFile(args[1], []byte(strings.Join(unexpectedTests(gaps), "\n")), 0o644)
	for _, g := range gaps {
		if _, err = fmt.Fprintln(file, g); err != nil {
			break
		}
	}
	return errors.Join(readErr, namesErr, err, file.Close())
}
