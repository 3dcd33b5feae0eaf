package record_test

import (
	"cmp"
	"encoding"
	"go/ast"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// comments holds what the source says about the objects of a record.
type comments struct {
	t         *testing.T
	texts     map[string]string   // by "package.Type" and "package.Type.Field"
	constants map[string]string   // the string constants, by name
	values    map[string][]string // the string constants of a "package.Type"
	places    []place             // in the order of the JSON
}

// place is where an object occurs in a record.
type place struct {
	object    reflect.Type
	path      string // as jq spells it, without the first dot
	optionals int    // how many fields on the path may be missing
}

// field is a field of an object in the JSON.
type field struct {
	reflect.StructField
	owner    reflect.Type // the struct that declares it
	name     string
	optional bool
}

func readComments(t *testing.T) *comments {
	m := &comments{t: t, texts: map[string]string{}, constants: map[string]string{}, values: map[string][]string{}}
	for _, dir := range []string{"runrecord", "finding", "store", "../plan/advice", "../plan/workload", "../plan/levels"} {
		m.readSource(filepath.Base(dir), dir+"/*.go")
	}
	m.visit(reflect.TypeFor[runrecord.Record](), "", 0)
	return m
}

func (m *comments) readSource(pkg, pattern string) {
	for _, decl := range declarations(m.t, pattern) {
		for _, spec := range decl.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				m.readType(pkg+"."+spec.Name.Name, decl.Doc, spec.Type)
			case *ast.ValueSpec:
				m.readConstant(pkg, spec)
			}
		}
	}
}

func (m *comments) readType(name string, doc *ast.CommentGroup, definition ast.Expr) {
	object, ok := definition.(*ast.StructType)
	if !ok {
		return
	}
	m.texts[name] = commentText(doc)
	for _, f := range object.Fields.List {
		for _, id := range f.Names {
			above := commentText(f.Doc)
			if !strings.HasPrefix(above, id.Name+" ") {
				above = "" // the heading of several fields
			}
			m.texts[name+"."+id.Name] = cmp.Or(commentText(f.Comment), above)
		}
	}
}

func (m *comments) readConstant(pkg string, spec *ast.ValueSpec) {
	if len(spec.Values) != 1 {
		return
	}
	text, ok := stringLiteral(spec.Values[0])
	if !ok {
		return
	}
	m.constants[spec.Names[0].Name] = text
	closed := pkg == "runrecord" || pkg == "finding" // the constants of a factor are only some of its levels
	if id, ok := spec.Type.(*ast.Ident); ok && closed && text != "" {
		m.values[pkg+"."+id.Name] = append(m.values[pkg+"."+id.Name], text)
	}
}

// visit notes the places of all objects in a value of type t.
func (m *comments) visit(t reflect.Type, path string, optionals int) {
	switch {
	case isText(t):
	case t.Kind() == reflect.Pointer:
		m.visit(t.Elem(), path, optionals)
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Map:
		m.visit(t.Elem(), path+"[]", optionals)
	case t.Kind() == reflect.Struct:
		p := place{object: t, path: path, optionals: optionals}
		m.places = append(m.places, p)
		for _, f := range fieldsOf(t) {
			if f.optional {
				m.visit(f.Type, p.pathOf(f), optionals+1)
			} else {
				m.visit(f.Type, p.pathOf(f), optionals)
			}
		}
	}
}

func (p place) pathOf(f field) string { return strings.TrimPrefix(p.path+"."+f.name, ".") }

func isText(t reflect.Type) bool { return t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) }

func fieldsOf(t reflect.Type) []field {
	var fields []field
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous:
			fields = append(fields, fieldsOf(f.Type)...)
		case f.IsExported() && name != "-":
			fields = append(fields, field{StructField: f, owner: t, name: cmp.Or(name, f.Name), optional: strings.Contains(options, "omit")})
		}
	}
	return fields
}

func (m *comments) placesOf(object reflect.Type) []place {
	return slices.DeleteFunc(slices.Clone(m.places), func(p place) bool { return p.object != object })
}

// home returns the place under which an object is described: the one that most records have.
func (m *comments) home(object reflect.Type) place {
	return slices.MinFunc(m.placesOf(object), func(a, b place) int { return cmp.Compare(a.optionals, b.optionals) })
}

// about returns what an object is.
func (m *comments) about(object reflect.Type) string {
	name := "A record"
	if path := m.home(object).path; path != "" {
		name = "`" + path + "`"
	}
	return name + m.inTermsOfJSON(strings.TrimPrefix(m.texts[object.String()], object.Name()), object)
}

// meaning returns the comment beside a field of object or else the one above it. That of a factor is the help of its flag.
func (m *comments) meaning(f field, object reflect.Type) string {
	if help := flagHelp(f.name); help != "" && f.owner == reflect.TypeFor[workload.Case]() {
		return help + " (--" + strings.ReplaceAll(f.name, "_", "-") + ")"
	}
	comment := m.texts[f.owner.String()+"."+f.Name]
	if comment == "" {
		m.t.Errorf("%v.%s has no comment that says what it means", f.owner, f.Name)
	}
	return m.inTermsOfJSON(comment, object)
}

// flagHelp returns the help of the flag that sets the named field of a case, or "".
func flagHelp(name string) string {
	for _, factor := range workload.Factors {
		if factor.Name == name {
			return strings.ReplaceAll(factor.Help, "`", "")
		}
	}
	for _, section := range workload.Sections {
		if section.Name+"_set" == name {
			return section.Help
		}
	}
	return ""
}

var (
	// goName matches a word that may be a name in the code, with the end of the sentence before it.
	goName = regexp.MustCompile(`(^|\. )?\b((?:workload\.)?[A-Z]\w*(?:\.[A-Z]\w*)*)`)
	// onlyGo matches those that are no English words.
	onlyGo  = regexp.MustCompile(`[a-z\d][A-Z]|\.`)
	nilWord = regexp.MustCompile(`\bnil\b`)
)

// inTermsOfJSON returns a comment on object or on one of its fields with the names that the JSON has.
func (m *comments) inTermsOfJSON(comment string, object reflect.Type) string {
	comment = nilWord.ReplaceAllString(comment, "null")
	var b strings.Builder
	done := 0
	for _, at := range goName.FindAllStringSubmatchIndex(comment, -1) {
		start, end := at[4], at[5]
		word := comment[start:end]
		mustBeName := onlyGo.MatchString(word) && word != "HdrHistogram" && word != "UUIDv7"
		// A word in capitals is taken for English, and so is the first of a later sentence, unless it names a field of object.
		_, isField := object.FieldByName(word)
		mayBeName := word != strings.ToUpper(word) && (start == 0 || at[2] < 0 || isField)
		name := m.jsonName(word, object)
		switch {
		case mayBeName && !mustBeName && strings.HasSuffix(name, "[]"): // as in "during an Episode"
			b.WriteString(comment[done:start] + strings.ToLower(word))
			done = end
		case name != "" && (mustBeName || mayBeName):
			b.WriteString(comment[done:start] + "`" + name + "`")
			done = end
		case mustBeName:
			m.t.Errorf("a comment of %v names %s, which a reader of the JSON does not know", object, word)
		}
	}
	return b.String() + comment[done:]
}

// jsonName translates a field of object, a type, a field of a type, or a constant. It returns "" for any other word.
func (m *comments) jsonName(word string, object reflect.Type) string {
	for _, f := range fieldsOf(object) {
		if f.Name == word {
			return f.name
		}
	}
	typeName, fieldName, _ := strings.Cut(word, ".")
	for _, p := range m.places {
		if p.object.Name() != typeName || p != m.home(p.object) {
			continue
		}
		if fieldName == "" {
			return p.path
		}
		for _, f := range fieldsOf(p.object) {
			if f.Name == fieldName {
				return p.pathOf(f)
			}
		}
	}
	return m.constants[word]
}
