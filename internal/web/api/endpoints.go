package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/auth"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/webhooks"
)

type endpointBody struct {
	ID             string     `json:"id"`
	URL            string     `json:"url"`
	Types          []string   `json:"types"` // empty is all
	Contact        string     `json:"contact,omitempty"`
	State          string     `json:"state"`
	DisabledReason string     `json:"disabled_reason,omitempty"`
	DisabledAt     *time.Time `json:"disabled_at,omitempty"`
	FailingSince   *time.Time `json:"failing_since,omitempty"`
	LastError      string     `json:"last_error,omitempty"`
	LastSuccessAt  *time.Time `json:"last_success_at,omitempty"`
	CreatedAt      time.Time  `json:"created_at"`
	Self           string     `json:"self"`
}

func newEndpointBody(e webhooks.Endpoint) endpointBody {
	return endpointBody{ID: e.ID, URL: e.URL, Types: e.Types, Contact: e.Contact, State: e.State, DisabledReason: e.DisabledReason,
		DisabledAt: inUTC(e.DisabledAt), FailingSince: inUTC(e.FailingSince), LastError: e.LastError, LastSuccessAt: inUTC(e.LastSuccessAt),
		CreatedAt: e.CreatedAt.UTC(), Self: endpointPath(e.ID)}
}

func endpointPath(id string) string { return Base + "/webhook_endpoints/" + id }

type endpointRequest struct {
	URL     string   `json:"url"`
	Types   []string `json:"types"`
	Contact string   `json:"contact"`
}

// registerEndpoint adds an endpoint. The secret is not in the answer, which is
// stored: it has an address of its own.
func (a *API) registerEndpoint(c *gin.Context, who auth.Credential) error {
	var req endpointRequest
	// The address may hold a token of the merchant's, so a conflict does not repeat it.
	return a.once(c, who, change{into: &req, shown: []string{"types"},
		do: func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
			e, err := webhooks.Register(ctx, tx, a.Guard, webhooks.Registration{Merchant: who.Merchant, URL: req.URL, Types: req.Types, Contact: req.Contact, Box: a.Box})
			if err != nil {
				return idempotency.Answer{}, err
			}
			return answer(http.StatusCreated, endpointPath(e.ID), newEndpointBody(e))
		}})
}

func (a *API) listEndpoints(c *gin.Context, who auth.Credential) error {
	found, err := webhooks.Endpoints(c.Request.Context(), a.Pool, who.Merchant)
	if err != nil {
		return err
	}
	data := make([]endpointBody, len(found))
	for i, e := range found {
		data[i] = newEndpointBody(e)
	}
	return respond(c, map[string]any{"data": data})
}

// ownEndpoint reads an endpoint of the caller's merchant; all others are NotFound.
func (a *API) ownEndpoint(ctx context.Context, who auth.Credential, id string) (webhooks.Endpoint, error) {
	e, err := webhooks.FindEndpoint(ctx, a.Pool, id)
	if err == nil && e.Merchant != who.Merchant {
		err = apperr.New(apperr.NotFound, "There is no such webhook endpoint.")
	}
	return e, err
}

func (a *API) endpoint(c *gin.Context, who auth.Credential) error {
	e, err := a.ownEndpoint(c.Request.Context(), who, c.Param("id"))
	if err != nil {
		return err
	}
	return respond(c, newEndpointBody(e))
}

// endpointSecret tells the secret to whoever may also change the endpoint.
func (a *API) endpointSecret(c *gin.Context, who auth.Credential) error {
	if who.ReadOnly {
		return apperr.New(apperr.Forbidden, "This API key can only read, and a secret is not for it.")
	}
	e, err := a.ownEndpoint(c.Request.Context(), who, c.Param("id"))
	if err != nil {
		return err
	}
	secret, err := webhooks.Secret(c.Request.Context(), a.Pool, a.Box, e.ID)
	if err != nil {
		return err
	}
	c.Header("Cache-Control", "no-store")
	c.JSON(http.StatusOK, map[string]string{"secret": secret})
	return nil
}

// deleteEndpoint needs no key: to delete what is deleted changes nothing.
func (a *API) deleteEndpoint(c *gin.Context, who auth.Credential) error {
	e, err := a.ownEndpoint(c.Request.Context(), who, c.Param("id"))
	if err != nil {
		return err
	}
	if err := webhooks.Delete(c.Request.Context(), a.Pool, e.ID); err != nil {
		return err
	}
	c.Status(http.StatusNoContent)
	return nil
}

func (a *API) enableEndpoint(c *gin.Context, who auth.Credential) error {
	id := c.Param("id")
	find := func(ctx context.Context) error {
		_, err := a.ownEndpoint(ctx, who, id)
		return err
	}
	return a.once(c, who, change{find: find, into: &struct{}{}, optional: true, do: func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
		e, err := webhooks.Enable(ctx, tx, id)
		if err != nil {
			return idempotency.Answer{}, err
		}
		return answer(http.StatusOK, endpointPath(e.ID), newEndpointBody(e))
	}})
}

type redeliveryRequest struct {
	Event string `json:"event"`
}

type redeliveryBody struct {
	Event     string           `json:"event"`
	Endpoint  string           `json:"endpoint"`
	Delivery  operations.Key   `json:"delivery"`
	State     operations.State `json:"state"`     // of the delivery, as at the operation
	Operation string           `json:"operation"` // the address to follow
}

// redeliver sends an event to an endpoint once more.
func (a *API) redeliver(c *gin.Context, who auth.Credential) error {
	id := c.Param("id")
	find := func(ctx context.Context) error {
		_, err := a.ownEndpoint(ctx, who, id)
		return err
	}
	var req redeliveryRequest
	return a.once(c, who, change{find: find, into: &req, shown: []string{"event"}, do: func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
		key, err := webhooks.EnterRedelivery(ctx, tx, a.Ops, operations.SourceHTTP, webhooks.Redelivery{ID: webhooks.NewRedeliveryID(), Endpoint: id, Event: req.Event})
		if apperr.KindOf(err) == apperr.NotFound {
			err = apperr.InvalidFields(apperr.Field{Name: "event", Problem: "There is no such event."})
		}
		if err != nil {
			return idempotency.Answer{}, err
		}
		self := operationPath(key)
		return answer(http.StatusAccepted, self, redeliveryBody{Event: req.Event, Endpoint: id, Delivery: key, State: operations.Pending, Operation: self})
	}, watch: a.redelivered})
}

// redelivered waits for the end of a redelivery.
func (a *API) redelivered(_ context.Context, stored string) (held, error) {
	var asked redeliveryBody
	if err := json.Unmarshal([]byte(stored), &asked); err != nil {
		return held{}, fmt.Errorf("reading the answer to a redelivery: %w", err)
	}
	return held{watch: func() (<-chan struct{}, func()) { return a.WatchOperation(asked.Delivery) }, look: func(ctx context.Context) (string, progress, error) {
		op, err := a.Ops.Get(ctx, asked.Delivery)
		if err != nil {
			return "", underway, err
		}
		now := asked
		now.State = op.State
		body, err := encode(now)
		return body, progressOf(op.State == operations.Done || op.State == operations.Stuck, false), err
	}}, nil
}
