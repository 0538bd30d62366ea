package once_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// stepReturns performs a step that returns value, and returns what each of two runs sees, or the first run's error.
func stepReturns[T any](f optest.Fixture, value T) (first, second T, err error) {
	key := f.Enqueue(fmt.Sprintf("%T %#v", value, value))
	step := once.Step[T]{Name: "get", Send: func(context.Context, *once.CallInfo) (T, error) { return value, nil }}
	if first, err = once.Call(ctx, f.Lease(key).Op, step); err != nil {
		return first, second, err
	}
	f.MakeDue(key)
	second, err = once.Call(ctx, f.Lease(key).Op, step)
	return first, second, err
}

// https://github.com/aws/aws-durable-execution-sdk-python/issues/407
func TestCall_ReturnsTheSameValueInEveryRun(t *testing.T) {
	type embedded struct{ Name string }
	type value struct {
		embedded
		At      time.Time
		Raw     json.RawMessage
		Big     *big.Int
		Decoded map[string]any
		Empty   []string `json:",omitempty"`
		Omitted string   `json:"-"`
		unused  int
	}
	first, second, err := stepReturns(optest.New(t), &value{
		embedded: embedded{"a"}, At: time.Now(), Raw: []byte(`{"b":1e3,"a":2}`), Big: big.NewInt(7),
		Decoded: map[string]any{"n": 1.5, "list": []any{"x", nil}}, Empty: []string{}, Omitted: "secret", unused: 0,
	})
	require.NoError(t, err)
	require.Equal(t, first, second)
	require.Equal(t, []any{"a", int64(7), ""}, []any{first.Name, first.Big.Int64(), first.Omitted})
}

// money has methods that encoding/json does not use for a value.
type money struct{ cents int }

func (m *money) MarshalJSON() ([]byte, error) { return json.Marshal(m.cents) }
func (m *money) UnmarshalJSON(data []byte) error {
	_ = json.Unmarshal(data, &m.cents)
	return nil
}

func TestCall_RefusesAResultThatJSONLoses(t *testing.T) {
	f := optest.New(t)
	type price struct{ cents int }
	refused := func(want string) func(_, _ any, err error) {
		return func(_, _ any, err error) {
			t.Helper()
			require.ErrorAs(t, err, new(*once.StuckError))
			require.ErrorContains(t, err, want)
		}
	}
	refused("unexported field value.cents")(stepReturns(f, price{1250}))
	refused("unexported field value[].cents")(stepReturns(f, []*price{{1250}}))
	refused("type int of value[]")(stepReturns(f, map[string]any{"account": 12345678}))
	refused("type once_test.price")(stepReturns[any](f, price{}))
	type stamped struct {
		time.Time
		Cents int
	}
	refused("value.Cents")(stepReturns(f, stamped{time.Now(), 1250}))
	refused("value.Cents")(stepReturns(f, &stamped{time.Now(), 1250}))
	refused("value.cents")(stepReturns(f, money{1250}))
	refused("[]byte")(stepReturns(f, "\xff\x00"))
}

func TestEnqueue_RefusesParametersThatJSONLoses(t *testing.T) {
	f := optest.New(t)
	type bill struct {
		ID    string
		cents int
	}
	kind := once.NewKind[bill, string]("bill", func(b bill) once.ID { return once.ID{"id": b.ID} })
	_, err := kind.Enqueue(ctx, f.Client, bill{"b_1", 1250}, nil)
	require.ErrorContains(t, err, "cents")
	_, err = kind.RunTx(ctx, f.Client, bill{"b_1", 1250}, nil, nil)
	require.ErrorContains(t, err, "cents")

	// The caller's own fingerprint can cover what the JSON leaves out.
	for i, want := range []error{nil, once.ErrFingerprint} {
		b := bill{"b_1", 1250 + i}
		_, err = kind.RunTx(ctx, f.Client, b, &once.TxOptions{Fingerprint: fmt.Sprintf("%064x", b.cents)},
			func(context.Context, pgx.Tx, once.Key) (string, error) { return "", nil })
		require.ErrorIs(t, err, want)
	}
}

// paramsError returns the reason, if any, why value cannot be an operation's parameters.
func paramsError[P any](value P) error {
	_, err := once.NewKind[P, string]("bill", func(P) once.ID { return once.ID{"id": 1} }).Request(value, nil).Key()
	return err
}

// writeOnlyMoney can be encoded, but not decoded.
type writeOnlyMoney struct{ Cents int }

func (writeOnlyMoney) MarshalJSON() ([]byte, error) { return []byte(`null`), nil }

func TestRequest_AcceptsOnlyParametersThatJSONKeeps(t *testing.T) {
	t.Parallel()
	type Node struct {
		*Node `json:"next"`
		Cents int
	}
	require.NoError(t, paramsError(Node{&Node{Cents: 1}, 2}))
	require.NoError(t, paramsError(net.IP{192, 0, 2, 1}))
	require.NoError(t, paramsError(big.NewFloat(1.5)))
	require.NoError(t, paramsError(json.RawMessage(`{"cents": 1250}`)))
	require.NoError(t, paramsError([]money{{1250}}))
	require.NoError(t, paramsError(map[string]any{"items": []string(nil)}))
	require.NoError(t, paramsError(new([]int)))
	require.NoError(t, paramsError(struct{ time.Time }{time.Now()}))

	type cart struct{ Items []int }
	type shadowed struct {
		cart
		Items int
	}
	require.ErrorContains(t, paramsError(shadowed{cart{[]int{1250}}, 1}), "all of value.cart.Items")
	require.ErrorContains(t, paramsError(map[string]int{"caf\xe9": 1250}), "the keys of value")
	require.ErrorContains(t, paramsError(&writeOnlyMoney{1250}), "value.Cents")
	require.ErrorContains(t, paramsError([]any{writeOnlyMoney{1250}}), "type once_test.writeOnlyMoney")
}
