package oncesql

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// The service's code was written for pgx's driver or for lib/pq, and this package cannot tell which. The two can store
// the same argument differently: lib/pq sends its underlying value as text, whereas pgx looks at its methods and at the
// parameter's type. Guessing wrong would silently store another value. So the code here encodes an argument in both
// ways, and refuses it if PostgreSQL reads the two encodings as different values.

// arguments returns the values to pass to pgx. The caller must hold c.mu.
func (c *conn) arguments(ctx context.Context, query string, args []driver.NamedValue) ([]any, error) {
	values := make([]any, len(args))
	for i, arg := range args {
		text, ok := asText(arg.Value, 0)
		switch {
		case !ok:
			values[i] = arg.Value
		case isPlain(arg.Value):
			values[i] = text
		default:
			oids, err := c.parameterTypes(ctx, query)
			if err != nil {
				return nil, err
			}
			// If the counts differ, arguments cannot be matched to parameters, so pass the value on unchanged. Either
			// the extra arguments are pgx's query options, or pgx will return an error for the mismatch.
			if len(oids) != len(args) {
				values[i] = arg.Value
			} else if values[i], err = c.choose(ctx, arg.Value, oids[i]); err != nil {
				return nil, fmt.Errorf("converting argument $%d, a %T: %w", i+1, arg.Value, err)
			}
		}
	}
	return values, nil
}

// isPlain reports whether the drivers agree on arg, whatever the parameter's type.
func isPlain(arg any) bool {
	switch arg := arg.(type) {
	case nil, bool, int, int16, int32, int64, uint, uint32, uint64, float64:
		return true
	case string:
		return !strings.Contains(arg, `\`) // pgx takes a backslash for an escape in a bytea
	}
	return false
}

func (c *conn) parameterTypes(ctx context.Context, query string) ([]uint32, error) {
	if c.params[query] == nil {
		described, err := c.tx.Prepare(ctx, "", query)
		if err != nil {
			return nil, err
		}
		c.params[query] = described.ParamOIDs
	}
	return c.params[query], nil
}

// choose decides how to send arg for a parameter of the type oid. It returns arg itself to send it as pgx does, or
// arg's text to send it as lib/pq does. It returns an error if both are valid but would store different values.
func (c *conn) choose(ctx context.Context, arg any, oid uint32) (any, error) {
	text, ok := asText(arg, oid)
	if !ok {
		return nil, errors.New("its Value method has failed")
	}
	// A Value method may return something new on each call, as when it encrypts. The two drivers' encodings would then
	// never match, so send the text without comparing them.
	if again, _ := asText(arg, oid); again != text {
		return text, nil
	}
	types := c.tx.Conn().TypeMap()
	var encoded pgx.ExtendedQueryBuilder
	if encoded.Build(types, &pgconn.StatementDescription{ParamOIDs: []uint32{oid}}, []any{arg}) != nil {
		return text, nil
	}
	format, raw := encoded.ParamFormats[0], encoded.ParamValues[0]
	if format == pgtype.TextFormatCode && raw != nil && text == string(raw) {
		return text, nil
	}
	if t, ok := types.TypeForOID(oid); ok { // comparing here saves the round trips below
		decoded, err := t.Codec.DecodeDatabaseSQLValue(types, oid, format, raw)
		if err == nil && same(decoded, arg, oid) {
			return text, nil
		}
	}

	var textBytes []byte
	if text != nil {
		textBytes = []byte(text.(string))
	}
	byPQ, err := c.stored(ctx, oid, pgtype.TextFormatCode, textBytes)
	if err != nil {
		return nil, err
	}
	byPgx, err := c.stored(ctx, oid, format, raw)
	value, _ := driver.DefaultParameterConverter.ConvertValue(arg)
	// For an integer parameter, PostgreSQL rejects lib/pq's text "1.5", whereas pgx silently drops the fraction. So a
	// float is sent as text even if that text is rejected, and the caller gets the error.
	_, isFloat := value.(float64)
	switch {
	case err != nil:
		return nil, err
	case byPgx == byPQ, byPgx == "", byPQ == "" && isFloat:
		return text, nil
	case byPQ == "":
		return arg, nil
	}
	return nil, errors.New("pgx and lib/pq would store different values; pass the string or number that you mean, " +
		"or give the type a Value method that returns it")
}

// stored asks PostgreSQL how it reads the encoded parameter raw. It returns the value as an SQL literal, or "" if
// PostgreSQL rejects it. A savepoint keeps a rejection from aborting the transaction.
func (c *conn) stored(ctx context.Context, oid uint32, format int16, raw []byte) (literal string, _ error) {
	if _, err := c.tx.Exec(ctx, `SAVEPOINT once_argument`); err != nil {
		return "", err
	}
	result := c.tx.Conn().PgConn().
		ExecParams(ctx, `SELECT quote_nullable($1)`, [][]byte{raw}, []uint32{oid}, []int16{format}, nil).Read()
	const dataException, constraintViolation, syntaxError = "22", "23", "42601"
	if pgErr, ok := errors.AsType[*pgconn.PgError](result.Err); result.Err == nil {
		literal = string(result.Rows[0][0])
	} else if !ok ||
		pgErr.Code[:2] != dataException && pgErr.Code[:2] != constraintViolation && pgErr.Code != syntaxError {
		return "", result.Err
	}
	_, err := c.tx.Exec(ctx, `ROLLBACK TO once_argument; RELEASE once_argument`)
	return literal, err
}

// same reports whether both drivers send the same value for arg. decoded is pgx's encoding of arg, decoded again.
func same(decoded driver.Value, arg any, oid uint32) bool {
	if at, ok := decoded.(time.Time); ok {
		value, _ := driver.DefaultParameterConverter.ConvertValue(arg)
		sent, ok := value.(time.Time)
		if oid == pgtype.TimestamptzOID {
			at = at.In(sent.Location())
		}
		const wallClock = "2006-01-02 15:04:05.999999"
		return ok && at.Format(wallClock) == sent.Format(wallClock)
	}
	a, _ := asText(decoded, oid)
	b, _ := asText(arg, oid)
	return a == b
}

// asText returns what lib/pq sends for a parameter of the type oid: a string, or nil for NULL. It returns false if
// there is no text to compare, in which case pgx encodes arg.
func asText(arg any, oid uint32) (_ any, ok bool) {
	value, err := driver.DefaultParameterConverter.ConvertValue(arg)
	if _, isValuer := arg.(driver.Valuer); err != nil && !isValuer {
		value, err = asArray(reflect.Indirect(reflect.ValueOf(arg)))
	}
	if err != nil {
		return nil, false
	}
	var text string
	switch v := value.(type) {
	case nil:
		return nil, true
	case []byte:
		if v == nil {
			return nil, true
		}
		text = string(v)
	case float64:
		text = strconv.FormatFloat(v, 'f', -1, 64)
	case time.Time:
		text = v.Format("2006-01-02 15:04:05.999999Z07:00:00")
	default:
		text = fmt.Sprint(v)
	}
	if oid == pgtype.ByteaOID {
		text = fmt.Sprintf(`\x%x`, text)
	}
	return text, true
}

var escapeElement = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// asArray returns lib/pq's text for a slice. It returns driver.ErrSkip, meaning that pgx should encode the value, in
// two cases:
//
//   - The value is not a flat slice of elements that lib/pq can send.
//   - The drivers agree on every element (see isPlain), so there is nothing to compare.
func asArray(slice reflect.Value) (string, error) {
	if slice.Kind() != reflect.Slice {
		return "", driver.ErrSkip
	}
	elements, err := make([]string, slice.Len()), driver.ErrSkip
	for i := range elements {
		element := slice.Index(i).Interface()
		text, ok := asText(element, 0)
		if !ok || reflect.ValueOf(element).Kind() == reflect.Slice {
			return "", driver.ErrSkip
		}
		switch value, _ := driver.DefaultParameterConverter.ConvertValue(element); value.(type) {
		case int64, float64, bool:
			elements[i] = text.(string)
		default:
			if elements[i] = "NULL"; text != nil {
				elements[i] = `"` + escapeElement.Replace(text.(string)) + `"`
			}
		}
		if !isPlain(element) {
			err = nil
		}
	}
	return "{" + strings.Join(elements, ",") + "}", err
}
