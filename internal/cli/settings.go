package cli

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"shop/internal/app"
)

// resolveFile is a kong.ResolverFunc that reads the variable NAME from the file at NAME_FILE, which is how Docker and
// Kubernetes mount secrets. It returns nil if there is no such variable. An empty variable counts as unset.
func resolveFile(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	for _, name := range flag.Envs {
		path := os.Getenv(name + "_FILE")
		if path == "" {
			continue
		}
		if os.Getenv(name) != "" {
			return nil, fmt.Errorf("both %s and %[1]s_FILE are set; unset one", name)
		}

		content, err := os.ReadFile(path)
		if err != nil {
			// Omit the path: it may be the secret itself, assigned to the wrong variable.
			return nil, fmt.Errorf("%s_FILE must name a readable file: %w", name, errors.Unwrap(err))
		}
		return strings.TrimSpace(string(content)), nil
	}
	return nil, nil
}

// LoadSettings fills the struct that config points to from the environment. Unlike the parser, it continues after an
// invalid setting, and joins the errors.
func LoadSettings(config any) error {
	var errs []error
	for _, flag := range kong.Must(config).Model.Flags {
		if err := loadSetting(flag); err != nil {
			errs = append(errs, err)
			_ = setFlag(flag, flag.Default) // so that validation does not also report the zero value
		}
	}
	return errors.Join(append(errs, validateAll(reflect.ValueOf(config).Elem()))...)
}

// validateAll validates an addressable struct and the structs that it embeds. Unlike the parser, it continues after the
// first that is invalid.
func validateAll(root reflect.Value) error {
	parts := []reflect.Value{root}
	for _, field := range reflect.VisibleFields(root.Type()) {
		if field.Anonymous && field.IsExported() {
			parts = append(parts, root.FieldByIndex(field.Index))
		}
	}

	var errs []error
	for _, part := range parts {
		validator, ok := part.Addr().Interface().(interface{ Validate() error })
		if !ok {
			continue
		}
		// A struct without a Validate method of its own repeats the result of the one that it embeds.
		err := validator.Validate()
		if err != nil && !slices.ContainsFunc(errs, func(e error) bool { return reflect.DeepEqual(e, err) }) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func loadSetting(flag *kong.Flag) error {
	value, err := resolveFile(nil, nil, flag)
	switch {
	case value != nil:
		err = setFlag(flag, value)
	case err == nil:
		err = flag.Reset() // reads the variable or the default
	}

	if text := fmt.Sprint(flag.Target); err == nil && flag.Enum != "" && !flag.EnumMap()[text] {
		problem := "expected " + strings.Join(flag.EnumSlice(), " or ")
		return &app.ConfigError{Name: flag.Envs[0], Value: text, Problem: problem}
	}
	return err
}

func setFlag(flag *kong.Flag, value any) error {
	return flag.Parse(kong.Scan().PushTyped(value, kong.FlagValueToken), flag.Target)
}
