package racetest

import "testing"

// SkipAttr is the attribute in which a test tells go test -json why it is skipped. .ci/run lists each skipped test as not
// tested, unless the value is SkipElsewhere.
const SkipAttr = "skip"

// The values of SkipAttr.
const (
	SkipElsewhere = "elsewhere" // another step, a task or a flag runs the test
	SkipDisturbed = "disturbed" // the test ran, but the machine was too busy to tell
	SkipExpected  = "expected"  // the test needs what no machine is asked to have
)

// Elsewhere skips a test that is not meant for this run, and how says what runs it. A test that cannot run on this machine
// calls t.Skip instead, so that .ci/run lists it.
func Elsewhere(t testing.TB, how string) {
	t.Helper()
	t.Attr(SkipAttr, SkipElsewhere)
	t.Skipf("%s", how)
}

// Expected skips a test that needs what a clone cannot get, such as files beside the repository. .ci/run lists it, but no step fails.
func Expected(t testing.TB, lacks string) {
	t.Helper()
	t.Attr(SkipAttr, SkipExpected)
	t.Skipf("%s", lacks)
}

// Disturbed skips a test whose result a busy machine has spoilt. Twice in a row, that fails a nightly step or one that was asked for.
func Disturbed(t testing.TB, how string) {
	t.Helper()
	t.Attr(SkipAttr, SkipDisturbed)
	t.Skipf("%s", how)
}
