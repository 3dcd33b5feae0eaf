package cputime

import (
	"bufio"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/pprof/profile"
	"github.com/ianlancetaylor/demangle"
)

// PerfScriptFlags make perf script print what ReadPerfScript reads. Whether perf can demangle depends on how it was built.
var PerfScriptFlags = []string{"--fields", "time,period,ip,sym,dso", "--no-inline", "--no-demangle"}

const (
	kernelObject  = "[kernel.kallsyms]"
	unknownPrefix = "[unknown"
	maxPerfLine   = 1 << 20 // templates have long names
)

// perfFrame matches a line such as "\t  11b7 spin+0x17 (/srv/my broker (deleted))".
var perfFrame = regexp.MustCompile(`^\t *([0-9a-f]+) (.*?)(?:\+0x[0-9a-f]+)? \(([/\[].*?)(?: \(deleted\))?\)$`)

// ReadPerfScript converts the output of perf script for samples of a software clock. A sample is a line with its period in
// nanoseconds, and then one line for each frame, innermost first. A time before the period is kept for TakeTimeline.
func ReadPerfScript(in io.Reader) (*ServerProfile, error) {
	b := newProfileBuilder()
	var sample *profile.Sample
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxPerfLine)
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimRight(lines.Text(), " \r")
		if line == "" {
			continue
		}
		if next := perfSample(line); next != nil {
			sample = next
			b.p.Sample, b.p.Period = append(b.p.Sample, sample), sample.Value[1]
			continue
		}
		isFrame := false
		if sample != nil {
			sample.Location, isFrame = b.appendFrame(sample.Location, line)
		}
		if !isFrame {
			return nil, fmt.Errorf("line %d of perf script: want a period or a frame, got %.60q", n, line)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	return &ServerProfile{b.p.Compact()}, nil
}

// perfSample returns the sample that a line such as " 4711.000250:   1003009" begins, or nil if it is no such line.
func perfSample(line string) *profile.Sample {
	sample := &profile.Sample{}
	if seconds, rest, found := strings.Cut(line, ":"); found {
		at, err := time.ParseDuration(strings.TrimSpace(seconds) + "s")
		if err != nil {
			return nil
		}
		sample.NumLabel, line = map[string][]int64{timeLabel: {int64(at)}}, rest
	}
	period, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64)
	if err != nil || period <= 0 {
		return nil
	}
	sample.Value = []int64{1, period}
	return sample
}

// profileBuilder gives each location, function and mapping of a profile one entry.
type profileBuilder struct {
	p         *profile.Profile
	locations map[frameLine]*profile.Location
	functions map[string]*profile.Function
	mappings  map[string]*profile.Mapping
}

// frameLine is a line of perf script that describes a frame.
type frameLine struct {
	text     string
	isCaller bool
}

func newProfileBuilder() *profileBuilder {
	cpu := &profile.ValueType{Type: "cpu", Unit: "nanoseconds"}
	return &profileBuilder{
		p: &profile.Profile{
			SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, cpu},
			PeriodType: cpu,
			Comments:   []string{serverComment},
		},
		locations: map[frameLine]*profile.Location{},
		functions: map[string]*profile.Function{},
		mappings:  map[string]*profile.Mapping{},
	}
}

// UnnamedIn returns the program or library whose code without symbols a function of a profile stands for.
func UnnamedIn(function string) (object string, ok bool) {
	object, ok = strings.CutPrefix(function, unknownPrefix+" in ")
	return strings.TrimSuffix(object, "]"), ok
}

// appendFrame appends the frame that a line of perf script describes to a stack. It reports whether the line is a frame.
func (b *profileBuilder) appendFrame(stack []*profile.Location, line string) ([]*profile.Location, bool) {
	// A caller's address is the one after its call, which may belong to another line.
	isCaller := slices.ContainsFunc(stack, func(l *profile.Location) bool { return l.Mapping.File != kernelObject })
	loc := b.location(frameLine{line, isCaller})
	if loc != nil && loc.Mapping.File != "[unknown]" { // otherwise the unwinder has lost its way
		stack = append(stack, loc)
	}
	return stack, loc != nil
}

// location returns the location that a line of perf script describes, or nil if the line is no frame.
func (b *profileBuilder) location(line frameLine) *profile.Location {
	if loc := b.locations[line]; loc != nil {
		return loc
	}
	m := perfFrame.FindStringSubmatch(line.text)
	if m == nil {
		return nil
	}
	address, err := strconv.ParseUint(m[1], 16, 64)
	if err != nil {
		return nil
	}
	name, object := plainName(m[2]), m[3]
	if address>>63 == 1 && address != 1<<64-1 { // also modules, and a kernel whose symbols are hidden
		object = kernelObject
	}
	if line.isCaller {
		address--
	}
	if name == "[unknown]" {
		name = unknownPrefix + " in " + strings.Trim(path.Base(object), "[]") + "]"
	}
	loc := &profile.Location{
		ID: uint64(len(b.p.Location) + 1), Address: address, Mapping: b.mapping(object),
		Line: []profile.Line{{Function: b.function(name)}},
	}
	b.locations[line], b.p.Location = loc, append(b.p.Location, loc)
	return loc
}

func (b *profileBuilder) function(name string) *profile.Function {
	if b.functions[name] == nil {
		b.functions[name] = &profile.Function{ID: uint64(len(b.p.Function) + 1), Name: name}
		b.p.Function = append(b.p.Function, b.functions[name])
	}
	return b.functions[name]
}

func (b *profileBuilder) mapping(file string) *profile.Mapping {
	if b.mappings[file] == nil {
		b.mappings[file] = &profile.Mapping{ID: uint64(len(b.p.Mapping) + 1), File: file, HasFunctions: true}
		b.p.Mapping = append(b.p.Mapping, b.mappings[file])
	}
	return b.mappings[file]
}

var (
	// symbolSuffix matches what linkers and optimizers append to a name: a version, or the mark of a clone or a part.
	symbolSuffix = regexp.MustCompile(`(@@?[\w.]+|\.(isra|part|constprop|lto_priv|llvm|__uniq|cold)\.\d+|\.abi0|\.cold)+$`)
	rustHash     = regexp.MustCompile(`::h[0-9a-f]{16}$`)
)

// plainName returns the name that a symbol has in the source. Hashes and suffixes differ between two builds of the same
// function, which would then seem to be two.
func plainName(symbol string) string {
	symbol = symbolSuffix.ReplaceAllString(symbol, "")
	return rustHash.ReplaceAllString(demangle.Filter(symbol, demangle.NoParams, demangle.NoTemplateParams, demangle.NoClones), "")
}
