package onceadmin_test

import (
	"context"
	"errors"
	"io"
	"reflect"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

var ctx = context.Background()

// Behind PgBouncer, pgx may have to encode parameters without asking PostgreSQL for their types.
func TestStatements_RunInEveryQueryMode(t *testing.T) {
	t.Parallel()
	for _, mode := range []pgx.QueryExecMode{
		pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol,
	} {
		t.Run(mode.String(), func(t *testing.T) {
			f := optest.New(t, func(c *pgx.ConnConfig) { c.DefaultQueryExecMode = mode })
			key := runLifecycle(f)
			callEveryMethod(t, f.Queries, key)
			callEveryMethod(t, f.Commands, key)
		})
	}
}

// runLifecycle runs every statement of package once, and returns the key of a finished operation.
func runLifecycle(f optest.Fixture) once.Key {
	t := f.T
	key := f.Enqueue(1)
	f.Finish(key, io.EOF)
	require.NoError(t, f.Commands.Retry(ctx, f.Finish(key, once.MarkStuck(io.EOF)), nil))
	stale := f.Lease(key)
	require.NoError(t, stale.Adapter().Renew(ctx))
	f.Advance(2 * time.Hour)
	require.ErrorIs(t, stale.Save(ctx), once.ErrLeaseLost)

	running, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	f.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		defer stop()
		return once.Call(ctx, op, once.Step[string]{
			Name: "send", Send: func(context.Context, *once.CallInfo) (string, error) { return `it's \ $1`, nil },
		})
	}).RunSweeper(running)
	require.JSONEq(t, `"it's \\ $1"`, string(f.Read(f.Enqueue(1)).Result))
	require.Subset(t, f.EventTypes(key), []string{"fenced_off", "lease_expired", "replayed"})

	unwanted := f.Enqueue(2)
	require.NoError(t, f.Commands.Abandon(ctx, f.Read(unwanted), nil))
	require.NoError(t, f.Commands.Resolve(ctx, f.Finish(unwanted, once.MarkStuck(nil)), unneeded))

	for _, replayed := range []bool{false, true, false} {
		result, err := optest.Transfer.RunTx(ctx, f.Client, optest.Params{ID: "local"}, &once.TxOptions{TTL: time.Hour},
			func(context.Context, pgx.Tx, once.Key) (string, error) { return "ok", nil })
		require.NoError(t, err)
		require.Equal(t, replayed, result.Replayed)
		f.Advance(40 * time.Minute)
	}
	return key
}

// callEveryMethod calls the methods that take a context, with every argument and field set.
func callEveryMethod(t *testing.T, receiver any, key once.Key) {
	for method, fn := range reflect.ValueOf(receiver).Methods() {
		if fn.Type().In(0) != reflect.TypeFor[context.Context]() {
			continue
		}
		args := []reflect.Value{reflect.ValueOf(ctx)}
		for i := 1; i < fn.Type().NumIn(); i++ {
			args = append(args, reflect.New(fn.Type().In(i)).Elem())
			fill(args[i], key)
		}
		call := fn.Call
		if fn.Type().IsVariadic() {
			call = fn.CallSlice
		}
		results := call(args)
		if err, failed := results[len(results)-1].Interface().(error); failed {
			assert.True(t, errors.Is(err, onceadmin.ErrStateChanged) || errors.Is(err, once.ErrNotFound),
				"%s: %v", method.Name, err)
		}
	}
}

func fill(v reflect.Value, key once.Key) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Now()))
	case v.Type() == reflect.TypeFor[once.Outcome]():
		v.Set(reflect.ValueOf(once.Succeeded))
	case v.Kind() == reflect.String, v.Kind() == reflect.Interface:
		v.Set(reflect.ValueOf(key).Convert(v.Type()))
	case v.CanInt():
		v.SetInt(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), key)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), key)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), key)
		}
	}
}
