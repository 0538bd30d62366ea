package actions

import (
	"context"
	"time"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
)

// MayApprove says to somebody why they may not approve an action, or a bulk of it, that
// another asked for at a moment; nil when they may.
func (s *Service) MayApprove(ctx context.Context, who auth.Actor, name Name, askedBy string, askedAt time.Time) error {
	return mayApprove(ctx, s.pool, who, name, askedBy, askedAt)
}

func mayApprove(ctx context.Context, q auth.Querier, who auth.Actor, name Name, askedBy string, askedAt time.Time) error {
	if !who.Role.Covers(needed(name)) {
		return apperr.New(apperr.Forbidden, "Approving takes the role %s, and yours is %s.", needed(name), who.Role)
	}
	late, err := waitedTooLong(ctx, q, askedAt)
	if err != nil {
		return err
	}
	if late {
		return apperr.New(apperr.Conflict, "This has waited for more than %d hours, so nobody can approve it any more. Reject it, and ask for it again if it is still wanted.", requestLife/time.Hour)
	}
	if who.ID == askedBy {
		return apperr.New(apperr.Forbidden, "You asked for this yourself, so somebody else has to approve it. You may take it back.")
	}
	one, err := auth.MayBeOne(ctx, q, who.ID, askedBy)
	if err != nil {
		return err
	}
	if one {
		return apperr.New(apperr.Forbidden, "You and whoever asked for this do not count as two people: one of you was shown the other's password, for a new account or in place of a lost one. Somebody else has to approve it.")
	}
	return nil
}
