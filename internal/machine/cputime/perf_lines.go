package cputime

import (
	"debug/dwarf"
	"debug/elf"
	"path"
	"slices"

	"github.com/google/pprof/profile"
)

// AddLines gives a profile from perf the source lines and the inlined functions of every file that has debugging information.
// perf can do that too, but asks addr2line for one address after the other, which takes minutes. The files are below root,
// which is "" for those of this machine.
func (s *ServerProfile) AddLines(root string) {
	byFile := map[string][]*profile.Location{}
	for _, loc := range s.p.Location {
		if file := loc.Mapping.File; path.IsAbs(file) && !hasAnyPrefix(path.Base(file), systemLibraries) {
			byFile[file] = append(byFile[file], loc)
		}
	}
	for file, locations := range byFile {
		s.addLinesOf(root+file, locations)
	}
	s.p = s.p.Compact() // merges equal functions
}

func (s *ServerProfile) addLinesOf(file string, locations []*profile.Location) {
	f, err := elf.Open(file)
	if err != nil {
		return
	}
	defer f.Close()
	info, err := f.DWARF()
	if err != nil {
		return
	}
	var places []*place
	for _, loc := range locations {
		for _, p := range f.Progs { // perf tells offsets in the file
			if p.Type == elf.PT_LOAD && loc.Address-p.Off < p.Filesz {
				places = append(places, &place{loc: loc, pc: loc.Address - p.Off + p.Vaddr})
			}
		}
	}
	units := info.Reader()
	for unit, _ := units.Next(); unit != nil; unit, _ = units.Next() {
		units.SkipChildren()
		if inside := placesIn(info, unit, places); len(inside) > 0 {
			s.addLinesOfUnit(info, unit, inside)
		}
	}
}

// place is a location with the functions that contain it.
type place struct {
	loc       *profile.Location
	pc        uint64
	functions []*dwarf.Entry // outermost first; all others are inlined
}

// placesIn returns the places that lie in the code of an entry.
func placesIn(info *dwarf.Data, entry *dwarf.Entry, places []*place) (inside []*place) {
	ranges, _ := info.Ranges(entry) // an entry without them has no places
	for _, r := range ranges {
		for _, p := range places {
			if r[0] <= p.pc && p.pc < r[1] {
				inside = append(inside, p)
			}
		}
	}
	return inside
}

func (s *ServerProfile) addLinesOfUnit(info *dwarf.Data, unit *dwarf.Entry, places []*place) {
	entries := info.Reader()
	entries.Seek(unit.Offset)
	_, _ = entries.Next() // the unit itself
	for e, _ := entries.Next(); e != nil && e.Tag != dwarf.TagCompileUnit; e, _ = entries.Next() {
		if e.Tag == dwarf.TagSubprogram || e.Tag == dwarf.TagInlinedSubroutine {
			for _, p := range placesIn(info, e, places) {
				p.functions = append(p.functions, e)
			}
		}
	}
	table, _ := info.LineReader(unit)
	if table == nil {
		return
	}
	rows := lineRows(table)
	for _, p := range places {
		i := slices.IndexFunc(rows, func(r lineRow) bool { return r.from <= p.pc && p.pc < r.to })
		if i < 0 || len(p.functions) == 0 {
			continue
		}
		symbol := p.loc.Line[0].Function.Name
		file, line := rows[i].file, int64(rows[i].line)
		p.loc.Line = nil
		for depth, e := range slices.Backward(p.functions) {
			f := &profile.Function{ID: uint64(len(s.p.Function) + 1), Name: symbol}
			if depth > 0 {
				f.Name = functionName(info, e)
			}
			if file != nil {
				f.Filename = file.Name
			}
			s.p.Function = append(s.p.Function, f)
			p.loc.Line = append(p.loc.Line, profile.Line{Function: f, Line: line})

			file = nil
			line, _ = e.Val(dwarf.AttrCallLine).(int64)
			if index, ok := e.Val(dwarf.AttrCallFile).(int64); ok && uint64(index) < uint64(len(table.Files())) {
				file = table.Files()[index]
			}
		}
	}
}

// lineRow is the code of one source line.
type lineRow struct {
	from, to uint64
	file     *dwarf.LineFile
	line     int
}

// lineRows reads a whole table. LineReader.SeekPC misses addresses if the functions are not in their order.
func lineRows(table *dwarf.LineReader) (rows []lineRow) {
	previous := dwarf.LineEntry{EndSequence: true}
	for entry := (dwarf.LineEntry{}); table.Next(&entry) == nil; previous = entry {
		if !previous.EndSequence {
			rows = append(rows, lineRow{previous.Address, entry.Address, previous.File, previous.Line})
		}
	}
	return rows
}

// functionName returns the name of an inlined function, which stands in the entries that describe it.
func functionName(info *dwarf.Data, e *dwarf.Entry) string {
	const maxReferences = 4 // ends a loop in a damaged file
	name := "[inlined]"
	entries := info.Reader()
	for range maxReferences {
		if symbol, ok := e.Val(dwarf.AttrLinkageName).(string); ok { // with its namespace
			return plainName(symbol)
		}
		if short, ok := e.Val(dwarf.AttrName).(string); ok {
			name = short
		}
		offset, ok := e.Val(dwarf.AttrAbstractOrigin).(dwarf.Offset)
		if !ok {
			if offset, ok = e.Val(dwarf.AttrSpecification).(dwarf.Offset); !ok {
				break
			}
		}
		entries.Seek(offset)
		if e, _ = entries.Next(); e == nil {
			break
		}
	}
	return name
}
