// Command listapi prints the exported API of the modules in the given directories, one sorted line per name, field or
// method. It leaves out commands and internal packages, and fails if an exported name mentions an internal type.
//
// The library's own packages appear by name, so the output does not depend on its module path.
package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
)

func main() {
	var lines []string
	for _, dir := range os.Args[1:] {
		packages, err := publicPackages(dir)
		if err != nil {
			log.Fatalf("loading the packages in %s: %v", dir, err)
		}
		for _, pkg := range packages {
			lines = append(lines, describe(pkg)...)
		}
	}
	slices.Sort(lines)
	fmt.Println(strings.Join(lines, "\n"))
}

// publicPackages reads the compiler's export data, which is usually in the build cache.
func publicPackages(dir string) (packages []*types.Package, _ error) {
	list := exec.Command("go", "list", "-export", "-f", "{{.Name}}\t{{.ImportPath}}\t{{.Export}}", "./...")
	list.Dir, list.Stderr = dir, os.Stderr
	output, err := list.Output()
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(output)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		name, path, export := fields[0], fields[1], fields[2]
		if name == "main" || strings.Contains(path+"/", "/internal/") {
			continue
		}
		open := func(string) (io.ReadCloser, error) { return os.Open(export) }
		pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
		if err != nil {
			return nil, err
		}
		packages = append(packages, pkg)
	}
	return packages, nil
}

func describe(pkg *types.Package) (lines []string) {
	build, _ := debug.ReadBuildInfo()
	text := func(t types.Type) string {
		return types.TypeString(t, func(other *types.Package) string {
			if strings.Contains(other.Path()+"/", "/internal/") {
				log.Fatalf("package %s exports %s, which callers cannot name", pkg.Name(), t)
			}
			if strings.HasPrefix(other.Path()+"/", build.Main.Path+"/") {
				return other.Name()
			}
			return other.Path()
		})
	}
	add := func(name string, words ...string) {
		lines = append(lines, pkg.Name()+"."+name+" "+strings.Join(words, " "))
	}

	for _, name := range pkg.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		switch object := pkg.Scope().Lookup(name).(type) {
		case *types.Const:
			add(name, "const", text(object.Type()), "=", object.Val().ExactString())
		case *types.Var:
			add(name, "var", text(object.Type()))
		case *types.Func:
			add(name, text(object.Type()))
		case *types.TypeName:
			t := object.Type()
			typeParams := strings.TrimPrefix(text(t), pkg.Name()+"."+name)
			add(name, "type"+typeParams, definition(t, text))
			for _, field := range fields(t) {
				// A caller cannot select an embedded field that is shadowed or ambiguous.
				if selected, _, _ := types.LookupFieldOrMethod(t, true, pkg, field.Name()); selected == field {
					add(name+"."+field.Name(), "field", text(field.Type()))
				}
			}
			values := types.NewMethodSet(t)
			for method := range values.Methods() {
				if method.Obj().Exported() {
					add(name+"."+method.Obj().Name(), "method", text(method.Type()))
				}
			}
			for method := range types.NewMethodSet(types.NewPointer(t)).Methods() {
				if m := method.Obj(); m.Exported() && values.Lookup(m.Pkg(), m.Name()) == nil {
					add(name+"."+m.Name(), "pointer method", text(method.Type()))
				}
			}
		}
	}
	return lines
}

// definition describes a type, apart from its fields and methods.
func definition(t types.Type, text func(types.Type) string) string {
	if _, ok := t.(*types.Alias); ok {
		return "= " + text(types.Unalias(t))
	}
	switch t.Underlying().(type) {
	case *types.Struct:
		return "struct"
	case *types.Interface:
		return "interface"
	}
	return text(t.Underlying())
}

// fields returns the exported fields of a struct, including those of the unexported structs that it embeds.
func fields(t types.Type) (all []*types.Var) {
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			if field.Exported() {
				all = append(all, field)
			} else if field.Embedded() {
				all = append(all, fields(field.Type())...)
			}
		}
	}
	return all
}
