package oncesql

import (
	"bytes"
	"cmp"
	"context"
	"database/sql/driver"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// binaryFormats lists the types to request in PostgreSQL's binary format (code 1). They are the types that pgx's
// database/sql driver decodes into Go values, and our results must match that driver's. It returns JSON and XML as
// bytes, and all remaining types as strings.
var binaryFormats = pgx.QueryResultFormatsByOID{
	pgtype.BoolOID: 1, pgtype.ByteaOID: 1, pgtype.Float4OID: 1, pgtype.Float8OID: 1,
	pgtype.Int2OID: 1, pgtype.Int4OID: 1, pgtype.Int8OID: 1, pgtype.OIDOID: 1, pgtype.CIDOID: 1, pgtype.XIDOID: 1,
	pgtype.DateOID: 1, pgtype.TimestampOID: 1, pgtype.TimestamptzOID: 1,
}

// scanTypes has the Go types that pgx's database/sql driver reports for columns. The default is string.
var scanTypes = map[uint32]any{
	pgtype.BoolOID: false, pgtype.ByteaOID: []byte{},
	pgtype.Float4OID: float32(0), pgtype.Float8OID: 0.0, pgtype.NumericOID: 0.0,
	pgtype.Int2OID: int16(0), pgtype.Int4OID: int32(0), pgtype.Int8OID: int64(0),
	pgtype.DateOID: time.Time{}, pgtype.TimestampOID: time.Time{}, pgtype.TimestamptzOID: time.Time{},
}

// rows streams a query's result. It reads the first row early, so that the query itself returns the statement's error.
type rows struct {
	conn      *conn
	rows      pgx.Rows
	release   func()
	ahead     bool // rows is on the first row, which Next has not returned
	fields    []pgconn.FieldDescription
	typeNames []string
}

// query runs a statement and reads its first row. The caller must hold c.mu.
func (c *conn) query(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	r := &rows{conn: c}
	ctx, r.release = c.bound(ctx)
	values, err := c.arguments(ctx, query, args)
	if err == nil {
		r.rows, err = c.tx.Query(ctx, query, append([]any{c.mode, binaryFormats}, values...)...)
	}
	if err != nil {
		r.release()
		return nil, err
	}
	if r.ahead = r.rows.Next(); r.rows.Err() != nil {
		return nil, r.close()
	}
	r.fields = slices.Clone(r.rows.FieldDescriptions())
	for _, field := range r.fields {
		name := strconv.Itoa(int(field.DataTypeOID))
		if t, ok := c.tx.Conn().TypeMap().TypeForOID(field.DataTypeOID); ok {
			name = strings.ToUpper(t.Name)
		}
		r.typeNames = append(r.typeNames, name)
	}
	c.open = r
	return r, nil
}

func (r *rows) Next(dest []driver.Value) error {
	return r.conn.use(func() (err error) {
		if !r.ahead && !r.rows.Next() {
			return cmp.Or(r.rows.Err(), io.EOF)
		}
		r.ahead = false
		for i, raw := range r.rows.RawValues() {
			if dest[i], err = decode(r.conn.tx.Conn().TypeMap(), r.fields[i], raw); err != nil {
				return err
			}
		}
		return nil
	})
}

// decode returns a value that shares no memory with the connection.
func decode(types *pgtype.Map, field pgconn.FieldDescription, raw []byte) (driver.Value, error) {
	switch oid := field.DataTypeOID; {
	case raw == nil:
		return nil, nil
	case binaryFormats[oid] == 1, oid == pgtype.JSONOID, oid == pgtype.JSONBOID, oid == pgtype.XMLOID:
		t, _ := types.TypeForOID(oid)
		return t.Codec.DecodeDatabaseSQLValue(types, oid, field.Format, bytes.Clone(raw))
	}
	return string(raw), nil
}

// Close bypasses conn.use, which refuses calls once Lend's context is done. The rows must be closed even then, because
// the library cannot use the connection while they are open.
func (r *rows) Close() error {
	r.conn.mu.Lock()
	defer r.conn.mu.Unlock()
	return r.close()
}

// close is Close for a caller that holds conn.mu.
func (r *rows) close() error {
	r.rows.Close()
	r.release()
	if r.conn.open == r {
		r.conn.open = nil
	}
	return r.rows.Err()
}

func (r *rows) Columns() []string {
	names := make([]string, len(r.fields))
	for i, field := range r.fields {
		names[i] = field.Name
	}
	return names
}

func (r *rows) ColumnTypeDatabaseTypeName(i int) string { return r.typeNames[i] }

func (r *rows) ColumnTypeScanType(i int) reflect.Type {
	return cmp.Or(reflect.TypeOf(scanTypes[r.fields[i].DataTypeOID]), reflect.TypeFor[string]())
}
