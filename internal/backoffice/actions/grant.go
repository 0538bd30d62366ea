package actions

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
)

// Actions that grant access.
const (
	AddUser       Name = "add_user"
	SetRole       Name = "set_role"
	EnableUser    Name = "enable_user"
	ResetPassword Name = "reset_password"
	CreateKey     Name = "create_key"
)

// Grant is a change that gives access to the dashboard or the API. It is stored with its approval request, so it
// contains no secret: a password or key is generated when the grant is applied.
type Grant struct {
	Action Name   `json:"action"`
	UserID string `json:"user_id,omitempty"` // for SetRole, EnableUser and ResetPassword
	// Epoch is the user's epoch at the time of the request. Any later change to the user invalidates the grant.
	Epoch int64 `json:"epoch,omitempty"`

	// For an existing user, Service.Grant fills these in, except for the new Role of SetRole.
	Email string    `json:"email,omitempty"`
	Name  string    `json:"name,omitempty"`
	Role  auth.Role `json:"role,omitempty"`

	Merchant string `json:"merchant,omitempty"` // for CreateKey
	ReadOnly bool   `json:"read_only,omitempty"`
}

// Access describes the resulting access, such as "operator role for ada@example.com".
func (g Grant) Access() string {
	switch {
	case g.Action != CreateKey:
		return fmt.Sprintf("%s role for %s", g.Role, g.Email)
	case g.ReadOnly:
		return "read-only API key for " + g.Merchant
	}
	return "read-write API key for " + g.Merchant
}

// HasSecret reports whether the grant generates a password or an API key.
func (g Grant) HasSecret() bool { return g.Action != SetRole && g.Action != EnableUser }

// privileged reports whether the grant could let one admin get around dual approval.
func (g Grant) privileged(current auth.Role) bool {
	if g.Action == CreateKey {
		return !g.ReadOnly
	}
	demotion := g.Action == SetRole && current.Covers(g.Role)
	return g.Role.Covers(auth.Operator) && !demotion
}

// GrantRequest is an admin's request for a Grant.
type GrantRequest struct {
	Grant
	ID     string // the form token
	Actor  auth.Actor
	Reason string
}

// GrantResult is the result of a Grant.
type GrantResult struct {
	AwaitingApproval bool   // nothing changed; the grant is stored as an Approval with the request's ID
	Secret           string // the new password or API key; show it once and do not store it
	KeyID            string // for CreateKey
}

// Grant applies a grant in tx. With dual approval on, it instead requests approval for a read-write API key or for
// access as an operator or admin. The caller must roll tx back after an error.
func (s *Service) Grant(ctx context.Context, tx pgx.Tx, r GrantRequest) (_ GrantResult, err error) {
	r.Reason, err = audit.ParseReason(r.Reason)
	if err := cmp.Or(r.Actor.Require(auth.Admin), CheckID(r.ID), err); err != nil {
		return GrantResult{}, err
	}

	var user auth.User
	if r.UserID != "" {
		if user, err = auth.LockUser(ctx, tx, r.UserID); err != nil {
			return GrantResult{}, err
		}
		r.Epoch, r.Email, r.Name = user.Epoch, user.Email, user.Name
		if r.Action != SetRole {
			r.Role = user.Role
		}
	}

	if s.DualApprovalEnabled() && r.privileged(user.Role) {
		return GrantResult{AwaitingApproval: true}, s.requestGrantApproval(ctx, tx, r)
	}
	return s.applyGrant(ctx, tx, r)
}

// CompleteGrant applies an approved grant that has a secret. Only the requester may do so, once: an operator who saw
// the secret on approval could sign in as a new admin.
func (s *Service) CompleteGrant(ctx context.Context, tx pgx.Tx, id string, by auth.Actor) (GrantResult, error) {
	a, err := getApproval(ctx, tx, id, "FOR UPDATE")
	switch {
	case err != nil:
		return GrantResult{}, err
	case by.ID != a.RequestedBy:
		return GrantResult{}, apperr.New(apperr.Forbidden, "Only %s can complete this request.", a.RequestedName)
	case !a.AwaitingCompletion():
		return GrantResult{}, conflict("A request can be completed only once, within 24 hours of its approval.")
	}

	if _, err := tx.Exec(ctx, `UPDATE approval_requests SET complete_by = NULL WHERE id = $1`, id); err != nil {
		return GrantResult{}, fmt.Errorf("completing approval request %s: %w", id, err)
	}
	if err := checkGrantCurrent(ctx, tx, *a.Grant, by); err != nil {
		return GrantResult{}, err
	}
	return s.applyGrant(ctx, tx, GrantRequest{Grant: *a.Grant, Actor: by, Reason: a.Reason})
}

func (s *Service) requestGrantApproval(ctx context.Context, tx pgx.Tx, r GrantRequest) error {
	// A dry run reports mistakes, such as a duplicate email address, before anyone reviews the request.
	savepoint, err := tx.Begin(ctx)
	if err != nil {
		return fmt.Errorf("validating grant %s: %w", r.ID, err)
	}
	_, err = s.applyGrant(ctx, savepoint, r)
	if err := cmp.Or(err, savepoint.Rollback(ctx)); err != nil {
		return err
	}

	a := Approval{
		ID: r.ID, Action: r.Action, Grant: &r.Grant, Reason: r.Reason,
		SubjectType: "user", SubjectID: cmp.Or(r.UserID, r.Email),
	}
	if r.Action == CreateKey {
		a.SubjectType, a.SubjectID = "merchant", r.Merchant
	}
	_, err = requestApproval(ctx, tx, a, r.Actor)
	return err
}

// approveGrant applies a grant, or leaves it for CompleteGrant if it has a secret.
func (s *Service) approveGrant(ctx context.Context, tx pgx.Tx, a Approval, requester auth.Actor) error {
	if err := checkGrantCurrent(ctx, tx, *a.Grant, requester); err != nil {
		return err
	}
	if !a.Grant.HasSecret() {
		_, err := s.applyGrant(ctx, tx, GrantRequest{Grant: *a.Grant, Actor: requester, Reason: a.Reason})
		return err
	}

	_, err := tx.Exec(ctx, `UPDATE approval_requests SET complete_by = decided_at + '24 hours' WHERE id = $1`, a.ID)
	if err != nil {
		return fmt.Errorf("approving grant %s: %w", a.ID, err)
	}
	return nil
}

// checkGrantCurrent returns a Conflict error if a stored grant no longer means what the approver was shown.
func checkGrantCurrent(ctx context.Context, tx pgx.Tx, g Grant, requester auth.Actor) error {
	if !requester.Role.Covers(auth.Admin) {
		return conflict("The requester is no longer an admin. Another admin must request this change.")
	}
	if g.UserID == "" {
		return nil
	}
	user, err := auth.LockUser(ctx, tx, g.UserID)
	if err == nil && user.Epoch != g.Epoch {
		return conflict("The account of %s has changed since this request. Submit a new one.", g.Email)
	}
	return err
}

func (s *Service) applyGrant(ctx context.Context, tx pgx.Tx, r GrantRequest) (result GrantResult, err error) {
	store := auth.NewStore(s.config.Pool).WithTx(tx)
	switch r.Action {
	case AddUser:
		result.Secret = auth.NewPassword()
		_, err = store.AddUser(ctx, r.Actor, r.Reason,
			auth.NewUser{Email: r.Email, Name: r.Name, Role: r.Role, Password: result.Secret})
	case SetRole:
		err = store.SetRole(ctx, r.Actor, r.Reason, r.UserID, r.Role)
	case EnableUser:
		err = store.Enable(ctx, r.Actor, r.Reason, r.UserID)
	case ResetPassword:
		result.Secret = auth.NewPassword()
		err = store.SetPassword(ctx, r.Actor, r.Reason, r.UserID, auth.PasswordParams{Password: result.Secret})
	case CreateKey:
		var key auth.Key
		result.Secret, key, err = store.CreateKey(ctx, r.Actor, r.Reason,
			auth.KeyParams{Merchant: r.Merchant, ReadOnly: r.ReadOnly})
		result.KeyID = key.ID
	default:
		err = fmt.Errorf("unknown grant %q", r.Action)
	}
	return result, err
}
