package auth_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
)

// A change of one's own account ends every session. The one that sent its form goes
// on; no other does by sending the same form, and none that has ended changes more.
func TestOneSessionGoesOnAfterAChange(t *testing.T) {
	t.Parallel()
	s, _ := newPeople(t)
	ctx := t.Context()
	ada, bob := add(t, s, "ada", auth.Operator), add(t, s, "bob", auth.Operator)
	const newer = "another four words"
	by := func(form, session string) *auth.Store {
		return s.ByForm(auth.Form{ID: form, Session: session, Epoch: ada.Epoch})
	}
	mine, strangers := by("act_1", "mine"), by("act_1", "a stranger's")
	require.NoError(t, mine.ChangePassword(ctx, ada, password, newer))
	_, err := mine.GoOn(ctx, ada.ID)
	require.NoError(t, err)

	require.ErrorAs(t, strangers.ChangePassword(ctx, ada, password, newer), new(*auth.RepeatedError))
	_, err = strangers.GoOn(ctx, ada.ID)
	require.ErrorIs(t, err, auth.ErrStartAgain)
	require.ErrorIs(t, by("act_2", "a stranger's").ChangePassword(ctx, ada, newer, password), auth.ErrStartAgain)
	require.Equal(t, apperr.Conflict, apperr.KindOf(mine.ChangePassword(ctx, bob, password, newer)), "the form was for something else")

	require.NoError(t, s.SignOutEverywhere(ctx, root, "x", ada.ID))
	_, err = mine.GoOn(ctx, ada.ID)
	require.ErrorIs(t, err, auth.ErrStartAgain, "a later change ended this session too")
}
