package oncestripe

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"once/oncetest"
)

func TestPayment_TakesNoHistoryFromJSON(t *testing.T) {
	var p Payment
	require.NoError(t, json.Unmarshal([]byte(`{"generation": 2, "singleAttempt": true, "known": ["pi_1"]}`), &p))
	require.Zero(t, p, "a later generation would skip a paid PaymentIntent")
}

func renewal[P any]() once.Kind[P, any] {
	return once.NewKind[P, any]("renewal", func(P) once.ID { return once.ID{"id": 1} })
}

// runDuplicate enqueues params in a new process and runs their operation. It returns the error from enqueueing.
func runDuplicate[P any](t *testing.T, env *oncetest.Env, key once.Key, params P) (once.Operation, error) {
	client, kind := once.NewClient(env.Pool, new(env.Client.Config())), renewal[P]()
	kind.Handle(client, func(context.Context, *once.Op, P) (any, error) { return nil, nil })
	_, enqueueErr := kind.Enqueue(t.Context(), client, params, nil)
	op, err := client.Run(t.Context(), key, &once.RunOptions{Early: true})
	require.NoError(t, err)
	return op, enqueueErr
}

// This follows the changelog. It also fails if a Payment's JSON changes again, which would strand stored operations.
func TestPayment_StoredByVersion050NeedsHistoryBesideIt(t *testing.T) {
	t.Parallel()
	env, payment := oncetest.New(t), Payment{ID: "inv_1"}
	var stored map[string]any
	require.NoError(t, json.Unmarshal([]byte(`{
		"ID": "inv_1", "Amount": 0, "Currency": "", "Description": "", "Metadata": null, "MethodTypes": null,
		"ManualCapture": false, "CreateParams": null, "Customer": "", "Since": "0001-01-01T00:00:00Z",
		"PaymentMethod": "", "ConfirmationToken": "", "OffSession": false, "ReturnURL": "", "ConfirmParams": null,
		"Generation": 0, "SingleAttempt": false, "Timeout": 0, "Known": null
	}`), &stored))
	key, err := renewal[map[string]any]().Enqueue(t.Context(), env.Client, stored, nil)
	require.NoError(t, err)

	op, err := runDuplicate(t, env, key, payment)
	require.ErrorIs(t, err, once.ErrFingerprint)
	require.Equal(t, once.ReasonUnknownParams, op.Reason)

	type storedPayment struct {
		Payment
		History
	}
	op, err = runDuplicate(t, env, key, storedPayment{Payment: payment})
	require.NoError(t, err)
	require.True(t, op.Succeeded())
}
