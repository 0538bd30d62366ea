package actions

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"github.com/jackc/pgerrcode"

	"once"
	"once/onceadmin"
	"shop/internal/effects"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

var errInvalidResult = apperr.InvalidField("result", `Enter JSON other than null, such as {"id": "123"}, or nothing.`)

// resolve never applies to a payment, whose order and amounts only its handler can update.
var resolve = definition{
	name:    Resolve,
	applies: func(t target) bool { return effects.KindNamed(t.Kind).IsGeneric() && t.State != once.Done },
	describe: func(t target) Action {
		return under(t.commands.Resolve, Action{
			Description: "Ends the operation with the outcome that you have found at the provider. Nothing is sent.",
			Warning: "The handler does not run, so its own changes, such as updating the order, are not made. " +
				"Make any that are needed yourself.",
			Irreversible: true, Outcomes: []once.Outcome{once.Succeeded, once.Failed, once.Canceled},
		})
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		resolution, err := c.resolution()
		if err != nil {
			return "", err
		}
		err = c.admin.Resolve(ctx, c.target.Operation, resolution)
		if pgerrcode.IsDataException(postgres.Code(err)) { // jsonb refuses some valid JSON, such as 1e999999
			err = errInvalidResult
		}
		return "", err
	},
}

// resolution returns what Resolve records. A success must have a result, so its default is an empty object.
func (r Request) resolution() (onceadmin.Resolution, error) {
	resolution := onceadmin.Resolution{Outcome: r.Outcome, Note: "resolved by an operator"}
	switch text := strings.TrimSpace(r.Result); {
	case text != "" && r.Outcome != once.Succeeded:
		return resolution, apperr.InvalidField("result", "Only a success has a result. Leave it empty.")
	case text == "null", text != "" && !json.Valid([]byte(text)):
		return resolution, errInvalidResult
	case r.Outcome == once.Succeeded:
		resolution.Result = json.RawMessage(cmp.Or(text, "{}"))
	}
	return resolution, nil
}
