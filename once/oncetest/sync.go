package oncetest

import (
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"once"
)

// usesSync reports whether an oncestripe.Sync route has been asked to read anything, in this subtest or in the first.
func (e *Env) usesSync() bool {
	return e.baseline != nil && e.baseline.usesSync ||
		slices.ContainsFunc(e.operations(), func(op once.Operation) bool { return recordOf(op).Subject != "" })
}

// newKeysAfterRestore finds the idempotency keys that had an effect after the scenario's restore, but none before it.
// It maps each key to the kind of the operation that sent it. It returns nil unless the service uses Sync.
//
// Such keys can occur in a correct service. Suppose that a Sync handler finds a change, and enqueues an email whose
// identity contains op.Key. A restore rewinds the handler's data, so it finds the change again. This time it may be
// running for another event, with another op.Key, and so the email gets a new idempotency key.
func (e *Env) newKeysAfterRestore() map[string]string {
	e.t.Helper()
	if e.trial.backup == "" || !e.usesSync() {
		return nil
	}
	rows, _ := e.Pool.Query(e.t.Context(), `
		SELECT detail ->> 'key', kind
		FROM operation_events
		JOIN operations USING (op_key)
		WHERE type = 'provider_call' AND detail ->> 'key' <> ''`)
	var key, kind string
	kinds := map[string]string{}
	_, err := pgx.ForEachRow(rows, []any{&key, &kind}, func() error { kinds[key] = kind; return nil })
	e.must(err)

	effects := e.keyedEffects()
	maps.DeleteFunc(kinds, func(key, _ string) bool {
		hasKey := func(effect Effect) bool { return effect.Key == key }
		return !slices.ContainsFunc(effects, hasKey) || slices.ContainsFunc(e.effectsBeforeRestore, hasKey)
	})
	return kinds
}

// comparedEffects returns the effects that must match those of the subtest without faults. A kind in IgnoreKinds may
// repeat an effect under a new idempotency key (see newKeysAfterRestore), so the first effect with each such key is
// left out. A second effect with the same key stays in, and fails the comparison.
func (e *Env) comparedEffects() []Effect {
	e.t.Helper()
	effects := e.keyedEffects()
	for key, kind := range e.newKeysAfterRestore() {
		if slices.Contains(e.IgnoreKinds, kind) {
			i := slices.IndexFunc(effects, func(effect Effect) bool { return effect.Key == key })
			effects = slices.Delete(effects, i, i+1)
		}
	}
	return effects
}
