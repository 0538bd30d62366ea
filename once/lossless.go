package once

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
)

// checkLossless compares a value with the copy that was decoded from its JSON, and returns an error that names any part
// that was lost. It trusts types that define both directions of their encoding, such as time.Time, and skips fields
// tagged `json:"-"`.
func checkLossless[T any](original, decoded T) error {
	return compareDecoded(reflect.ValueOf(&original).Elem(), reflect.ValueOf(&decoded).Elem(), "value")
}

func compareDecoded(original, decoded reflect.Value, path string) error {
	if original.IsZero() || encodesItself(original.Type()) {
		return nil
	}
	switch original.Kind() {
	case reflect.Pointer:
		if decoded.IsNil() { // the value was encoded as null, or omitted
			decoded = reflect.New(original.Type().Elem())
		}
		return compareDecoded(original.Elem(), decoded.Elem(), path)
	case reflect.Interface:
		return compareDynamic(original.Elem(), decoded.Elem(), path)
	case reflect.Struct:
		return compareFields(original, decoded, path)
	case reflect.Map, reflect.Slice, reflect.Array:
		return compareElements(original, decoded, path)
	}
	if !original.Equal(decoded) {
		return fmt.Errorf("JSON does not keep %s; export its field, and use []byte for anything but text", path)
	}
	return nil
}

func encodesItself(t reflect.Type) bool {
	named := t
	if t.Kind() == reflect.Pointer {
		named = t.Elem()
	}
	if named.Kind() == reflect.Struct && named.NumField() > 1 {
		for field := range named.Fields() {
			if field.Anonymous && field.Type != t && encodesItself(field.Type) {
				// t may only inherit its encoding methods from this embedded field. They would leave out t's other
				// fields.
				return false
			}
		}
	}
	// The decoding method may be on t or *t, but the encoding method must be on t itself. encoding/json ignores an
	// encoding method on *t if the value is not addressable, as in a map.
	both := func(encoder, decoder reflect.Type) bool {
		return t.Implements(encoder) && (t.Implements(decoder) || reflect.PointerTo(t).Implements(decoder))
	}
	return both(reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler]()) ||
		both(reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]())
}

// compareDynamic compares the values in two interfaces.
func compareDynamic(original, decoded reflect.Value, path string) error {
	if !decoded.IsValid() && original.IsZero() {
		return nil // a nil map, slice or pointer
	}
	if !decoded.IsValid() || original.Type() != decoded.Type() {
		return fmt.Errorf("JSON does not keep the type %s of %s; use a struct with typed fields", original.Type(), path)
	}
	return compareDecoded(original, decoded, path)
}

func compareFields(original, decoded reflect.Value, path string) error {
	for field := range original.Type().Fields() {
		value, fieldPath := original.FieldByIndex(field.Index), path+"."+field.Name
		if field.Tag.Get("json") == "-" || value.IsZero() {
			continue
		}
		if !field.IsExported() && !field.Anonymous && decoded.FieldByIndex(field.Index).IsZero() {
			return fmt.Errorf("JSON does not keep the unexported field %s; export it", fieldPath)
		}
		if err := compareDecoded(value, decoded.FieldByIndex(field.Index), fieldPath); err != nil {
			return err
		}
	}
	return nil
}

// compareElements compares two maps, slices or arrays. A map's keys stay out of the error, because they are data.
func compareElements(original, decoded reflect.Value, path string) error {
	if original.Len() != decoded.Len() {
		return fmt.Errorf("JSON does not keep all of %s", path)
	}
	path += "[]"
	for index, element := range original.Seq2() {
		var other reflect.Value
		if original.Kind() == reflect.Map {
			other = decoded.MapIndex(index)
		} else {
			other = decoded.Index(int(index.Int()))
		}
		if !other.IsValid() {
			return fmt.Errorf("JSON does not keep the keys of %s; use strings or integers", path)
		}
		if err := compareDecoded(element, other, path); err != nil {
			return err
		}
	}
	return nil
}
