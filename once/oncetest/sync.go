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

// newKeysAfterRestore returns the idempotency keys that have first had an effect after the scenario's restore, each
// with the kind of the operation that sent it. It returns none unless the service uses Sync.
//
// A restore rewinds the copy that a Sync handler keeps, so the handler finds a change again. Another event or request
// may find it this time, so a notice that is keyed by the sync's op.Key gets a new key. No handler can avoid that.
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

// comparedEffects returns the effects that must match those of the subtest without faults. It leaves out one effect for
// each new key that a kind in IgnoreKinds has used after a restore. A second effect with any key is still a duplicate.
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
