package repo_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

// A package or a type beyond these limits has more than one job. Tests do not count.
const (
	maxFilesOfPackage = 30
	maxFilesOfType    = 8 // files with methods of the type
)

// oversized returns the packages and types that exceed the limits. If source is not nil, it replaces the text of every file.
func oversized(t *testing.T, files []string, source any) (found []string) {
	t.Helper()
	filesOfPackage, filesOfType := map[string]int{}, map[string]int{}
	for _, file := range files {
		if path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/") {
			continue
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		filesOfPackage[path.Dir(file)]++
		receivers := map[string]bool{}
		for _, d := range tree.Decls {
			if method, ok := d.(*ast.FuncDecl); ok && method.Recv != nil {
				for n := range ast.Preorder(method.Recv.List[0].Type) {
					if name, ok := n.(*ast.Ident); ok { // the first one in *T[P]
						receivers[name.Name] = true
						break
					}
				}
			}
		}
		for name := range receivers {
			filesOfType[path.Dir(file)+"."+name]++
		}
	}
	for name, n := range filesOfPackage {
		if n > maxFilesOfPackage {
			found = append(found, fmt.Sprintf("package %s has %d source files, want at most %d", name, n, maxFilesOfPackage))
		}
	}
	for name, n := range filesOfType {
		if n > maxFilesOfType {
			found = append(found, fmt.Sprintf("type %s has methods in %d files, want at most %d", name, n, maxFilesOfType))
		}
	}
	slices.Sort(found)
	return found
}

func TestLayoutSizes(t *testing.T) {
	for _, breach := range oversized(t, repositoryFiles(t), nil) {
		t.Error(breach)
	}
}

func TestLayoutSizesSees(t *testing.T) {
	const (
		source    = "package p\nfunc (*T[P]) a() {}\nfunc (T[P]) b() {}"
		typeError = "type p.T has methods in %d files, want at most 8"
	)
	for n, want := range map[int][]string{
		8:  nil,
		9:  {fmt.Sprintf(typeError, 9)},
		30: {fmt.Sprintf(typeError, 30)},
		31: {"package p has 31 source files, want at most 30", fmt.Sprintf(typeError, 31)},
	} {
		files := append(slices.Repeat([]string{"p/a.go"}, n), "p/a_test.go", "p/a.yml", "q/a.go")
		if got := oversized(t, files, source); !slices.Equal(got, want) {
			t.Errorf("%d files: got %q, want %q", n, got, want)
		}
	}
}
