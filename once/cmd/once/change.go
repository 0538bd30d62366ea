package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
	"once/onceadmin"
	"once/oncemigrate"
)

func (c *cli) migrate(ctx context.Context) error {
	if err := oncemigrate.Up(ctx, c.pool, c.schema); err != nil {
		return err
	}
	message := fmt.Sprintf("The tables in %s are up to date.", c.schemaName())
	return c.print(object{"message": message}, table{{message}})
}

func (c *cli) retry(ctx context.Context) error {
	return c.change(ctx, func(admin onceadmin.Commands, op once.Operation) (string, error) {
		message := "A worker will run it when it is due."
		if c.consent != "" {
			message += " You have consented to send its request again."
		}
		if op.CancelRequested {
			message += " The request to abandon it is withdrawn."
		}
		return message, admin.Retry(ctx, op, c.givenConsent())
	})
}

func (c *cli) abandon(ctx context.Context) error {
	return c.change(ctx, func(admin onceadmin.Commands, op once.Operation) (string, error) {
		return "A worker will cancel it. If its effect has happened it succeeds instead, and if that cannot be known " +
			"it becomes stuck.", admin.Abandon(ctx, op, c.givenConsent())
	})
}

func (c *cli) givenConsent() *onceadmin.Consent {
	if c.consent == "" {
		return nil
	}
	return &onceadmin.Consent{By: c.action.Actor, Token: c.consent}
}

func (c *cli) resolve(ctx context.Context) error {
	resolution := onceadmin.Resolution{Outcome: once.Outcome(c.outcome), Note: c.action.Reason}
	if c.result != "" {
		resolution.Result = json.RawMessage(c.result)
	}
	return c.change(ctx, func(admin onceadmin.Commands, op once.Operation) (string, error) {
		return fmt.Sprintf("It is resolved as %s. OnCommit and OnFailure do not run, so update your own tables.",
			c.outcome), admin.Resolve(ctx, op, resolution)
	})
}

func (c *cli) validateResolution() error {
	outcome := once.Outcome(c.outcome)
	if !slices.Contains([]once.Outcome{once.Succeeded, once.Declined, once.Failed, once.Canceled}, outcome) {
		return errors.New("--outcome must be succeeded, declined, failed or canceled")
	}
	if outcome != once.Succeeded {
		if c.result != "" {
			return errors.New("--result is only for --outcome succeeded")
		}
		return nil
	}
	var result any
	if err := json.Unmarshal([]byte(c.result), &result); err != nil || result == nil {
		return errors.New(`a success needs --result with what the handler would have returned, as valid JSON other ` +
			`than null, such as '"msg_1"' or '{}'`)
	}
	return nil
}

// change applies a command and records the action in one transaction. apply returns a description of the effect.
// The commands refuse an operation that has changed since it was read, so change does not lock the operation.
func (c *cli) change(ctx context.Context, apply func(onceadmin.Commands, once.Operation) (string, error)) error {
	op, err := c.queries.Get(ctx, c.key)
	if err != nil {
		return err
	}
	var message string
	err = store.InTx(ctx, c.pool, func(tx pgx.Tx) (err error) {
		admin := onceadmin.NewCommands(tx).InSchema(c.schema)
		if message, err = apply(admin, op); err != nil {
			return err
		}
		return admin.RecordAction(ctx, c.key, c.action)
	})
	if err != nil {
		return err
	}
	return c.print(object{"action": c.action.Name, "kind": op.Kind, "key": op.Key, "message": message},
		table{{fmt.Sprintf("Recorded %s for %s %s.", c.action.Name, op.Kind, op.Key)}, {message}})
}
