package payments

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"shop/internal/platform/apperr"
)

// requestID is the form of the name of a request: its kind and what the asker
// makes up. It goes to the provider as metadata, which takes no long ones.
var requestID = regexp.MustCompile(`^(pay|rfd|cap|void)_[A-Za-z0-9_-]{1,60}$`)

// maxReason is the longest reason, in characters.
const maxReason = 1000

// checkAsked says what is wrong with the name under which somebody asks for money
// to move. It is kept for ever and shown everywhere.
func checkAsked(id, kind, actor string) error {
	switch {
	case !requestID.MatchString(id) || !strings.HasPrefix(id, kind+"_"):
		return apperr.InvalidFields(apperr.Field{Name: "id", Problem: fmt.Sprintf("Write %s_ and at most 60 letters, digits, - and _.", kind)})
	case actor == "":
		return apperr.New(apperr.Invalid, "Say who asks for it.")
	}
	return nil
}

// checkReason says what is wrong with a reason, which is kept as well.
func checkReason(reason string) error {
	switch {
	case strings.TrimSpace(reason) == "":
		return apperr.InvalidFields(apperr.Field{Name: "reason", Problem: "Say why; it is kept."})
	case utf8.RuneCountInString(reason) > maxReason:
		return apperr.InvalidFields(apperr.Field{Name: "reason", Problem: fmt.Sprintf("Give at most %d characters.", maxReason)})
	case !utf8.ValidString(reason) || strings.ContainsFunc(reason, func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t' }):
		return apperr.InvalidFields(apperr.Field{Name: "reason", Problem: "Leave control characters out."})
	}
	return nil
}

// checkFree refuses a name that another payment bears or is going to bear. What
// is charged under it could never be booked: names of payments are unique.
func checkFree(ctx context.Context, tx pgx.Tx, payment string) error {
	key := strings.TrimPrefix(payment, "pay_")
	var taken bool
	if err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM payments WHERE public_id = $1)
		OR (length($2::text) = 26 AND EXISTS (SELECT FROM operations WHERE op_key >= $2 AND op_key < $2 || 'g' AND left(op_key, 26) = $2))`,
		payment, key).Scan(&taken); err != nil {
		return fmt.Errorf("looking whether the name %s is free: %w", payment, err)
	}
	if taken {
		return apperr.New(apperr.Conflict, "%s is the name of another payment. Leave the id out to have one made up.", payment)
	}
	return nil
}

// nameTaken explains what two get who ask for different things under one name at
// once: the first of them has it.
func nameTaken(err error) error {
	if wrong, ok := errors.AsType[*pgconn.PgError](err); ok && wrong.Code == "23505" && strings.HasSuffix(wrong.ConstraintName, "public_id_key") {
		return apperr.New(apperr.Conflict, "The id was given to another request a moment ago. Take another one.").Because(err)
	}
	return err
}
