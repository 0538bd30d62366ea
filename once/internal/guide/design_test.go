package guide

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDesign_NamesExist(t *testing.T) {
	declared, checked := declaredNames(t), 0
	quoted := regexp.MustCompile("`([\\w.]+)`")
	for line := range strings.Lines(read(t, "../../DESIGN.md")) {
		for _, match := range quoted.FindAllStringSubmatch(line, -1) {
			// A single lowercase word is a table, a package or a stored value, unless it stands beside a test.
			name := match[1]
			if name == strings.ToLower(name) && !strings.Contains(name, ".") && !strings.Contains(line, "`Test") {
				continue
			}
			checked++
			if !declared[name] {
				t.Errorf("DESIGN.md names %s, which the library does not declare", name)
			}
		}
	}
	require.NotZero(t, checked)
}

// declaredNames returns the functions, constants, variables, methods and fields of the library and its tests, whatever
// their build tags. A method is named Type.Method. A field is included both with and without its type.
func declaredNames(t *testing.T) map[string]bool {
	names := map[string]bool{}
	collect := func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			names[receiverPrefix(node)+node.Name.Name] = true
			return false // skip local declarations
		case *ast.ValueSpec:
			for _, name := range node.Names {
				names[name.Name] = true
			}
		case *ast.TypeSpec:
			if structure, ok := node.Type.(*ast.StructType); ok {
				for _, field := range structure.Fields.List {
					for _, name := range field.Names {
						names[name.Name], names[node.Name.Name+"."+name.Name] = true, true
					}
				}
			}
		}
		return true
	}
	require.NoError(t, filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err == nil {
			ast.Inspect(file, collect)
		}
		return err
	}))
	return names
}

// receiverPrefix returns "Step." for a method of Step or *Step[T], and "" for a function.
func receiverPrefix(fn *ast.FuncDecl) string {
	if fn.Recv != nil {
		for node := range ast.Preorder(fn.Recv.List[0].Type) {
			if name, ok := node.(*ast.Ident); ok {
				return name.Name + "."
			}
		}
	}
	return ""
}
