package api

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/webhooks"
)

// listEvents always returns a next URL, which a client polls for new events.
func (a *API) listEvents(c *gin.Context, cred auth.Credential) error {
	limit, err := pageSize(c)
	if err != nil {
		return err
	}
	cursor := c.Query("after")
	events, err := webhooks.Events(c.Request.Context(), a.Pool, cred.Merchant, cursor, limit+1)
	if err != nil {
		return replaceNotFound(err, apperr.InvalidField("after", "Unknown event ID."))
	}
	data := []json.RawMessage{}
	for _, e := range events[:min(limit, len(events))] {
		data, cursor = append(data, json.RawMessage(e.Body)), e.PublicID
	}
	return respond(c, page{Data: data, HasMore: len(events) > limit, Next: nextPageURL(c, cursor)})
}

// endpointBody omits the signing secret, because POST responses are stored.
type endpointBody struct {
	ID             string     `json:"id"`
	URL            string     `json:"url"`
	Types          []string   `json:"types"`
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
	return endpointBody{
		ID: e.ID, URL: e.URL, Types: e.Types, Contact: e.Contact,
		State: e.State, DisabledReason: e.DisabledReason, DisabledAt: inUTC(e.DisabledAt),
		FailingSince: inUTC(e.FailingSince), LastError: e.LastError, LastSuccessAt: inUTC(e.LastSuccessAt),
		CreatedAt: e.CreatedAt.UTC(), Self: endpointPath(e.ID),
	}
}

func endpointPath(id string) string { return Base + "/webhook_endpoints/" + id }

func (a *API) createEndpoint(c *gin.Context, cred auth.Credential) error {
	var req struct {
		URL     string   `json:"url"`
		Types   []string `json:"types"`
		Contact string   `json:"contact"`
	}
	apply := func(ctx context.Context, tx pgx.Tx, key once.Key) (oncehttp.Response, error) {
		endpoint, err := webhooks.Register(ctx, tx, a.Guard, webhooks.Registration{
			ID: a.deriveID("we", key), Merchant: cred.Merchant, Box: a.Box,
			URL: req.URL, Types: req.Types, Contact: req.Contact,
		})
		if err != nil {
			return oncehttp.Response{}, err
		}
		return jsonResponse(http.StatusCreated, endpointPath(endpoint.ID), newEndpointBody(endpoint))
	}
	return a.mutate(c, cred, mutation{input: &req, publicFields: []string{"types"}, apply: apply})
}

func (a *API) listEndpoints(c *gin.Context, cred auth.Credential) error {
	endpoints, err := webhooks.Endpoints(c.Request.Context(), a.Pool, cred.Merchant)
	if err != nil {
		return err
	}
	return respond(c, gin.H{"data": mapSlice(endpoints, newEndpointBody)})
}

func (a *API) ownedEndpoint(ctx context.Context, merchant, id string) (webhooks.Endpoint, error) {
	endpoint, err := webhooks.FindEndpoint(ctx, a.Pool, id)
	if err == nil && endpoint.Merchant != merchant {
		return webhooks.Endpoint{}, webhooks.ErrEndpointNotFound
	}
	return endpoint, err
}

func (a *API) getEndpoint(c *gin.Context, cred auth.Credential) error {
	endpoint, err := a.ownedEndpoint(c.Request.Context(), cred.Merchant, c.Param("id"))
	if err != nil {
		return err
	}
	return respond(c, newEndpointBody(endpoint))
}

func (a *API) getEndpointSecret(c *gin.Context, cred auth.Credential) error {
	if cred.ReadOnly {
		return apperr.New(apperr.Forbidden, "A read-only API key cannot read signing secrets.")
	}
	endpoint, err := a.ownedEndpoint(c.Request.Context(), cred.Merchant, c.Param("id"))
	if err != nil {
		return err
	}
	secret, err := webhooks.Secret(c.Request.Context(), a.Pool, a.Box, endpoint.ID)
	if err != nil {
		return err
	}
	c.Header("Cache-Control", "no-store")
	c.JSON(http.StatusOK, gin.H{"secret": secret})
	return nil
}

// deleteEndpoint is naturally idempotent, so it needs no Idempotency-Key.
func (a *API) deleteEndpoint(c *gin.Context, cred auth.Credential) error {
	endpoint, err := a.ownedEndpoint(c.Request.Context(), cred.Merchant, c.Param("id"))
	if err != nil {
		return err
	}
	if err := webhooks.Delete(c.Request.Context(), a.Pool, endpoint.ID); err != nil {
		return err
	}
	c.Status(http.StatusNoContent)
	return nil
}

func (a *API) enableEndpoint(c *gin.Context, cred auth.Credential) error {
	endpoint, lookupErr := a.ownedEndpoint(c.Request.Context(), cred.Merchant, c.Param("id"))
	apply := func(ctx context.Context, tx pgx.Tx, _ once.Key) (oncehttp.Response, error) {
		enabled, err := webhooks.Enable(ctx, tx, endpoint.ID)
		if err != nil {
			return oncehttp.Response{}, err
		}
		return jsonResponse(http.StatusOK, endpointPath(enabled.ID), newEndpointBody(enabled))
	}
	return a.mutate(c, cred, mutation{input: &struct{}{}, optionalBody: true, lookupErr: lookupErr, apply: apply})
}

func (a *API) createRedelivery(c *gin.Context, cred auth.Credential) error {
	endpoint, lookupErr := a.ownedEndpoint(c.Request.Context(), cred.Merchant, c.Param("id"))
	var req struct {
		Event string `json:"event"`
	}
	apply := func(ctx context.Context, tx pgx.Tx, key once.Key) (oncehttp.Response, error) {
		r := webhooks.Redelivery{ID: a.deriveID("rdl", key), Endpoint: endpoint.ID, Event: req.Event}
		delivery, err := webhooks.RequestRedelivery(ctx, tx, a.Ops, opstore.SourceHTTP, r)
		if err != nil {
			return oncehttp.Response{}, replaceNotFound(err, apperr.InvalidField("event", "Unknown event ID."))
		}
		body := redeliveryBody(r, delivery, once.Pending)
		return jsonResponse(http.StatusAccepted, operationPath(delivery), body)
	}
	// The key comes from the merchant's own stored response, so ownership needs no second check.
	poll := func(ctx context.Context, _, key string) (snapshot, error) {
		op, err := a.Ops.Get(ctx, once.Key(key))
		if err != nil {
			return snapshot{}, err
		}
		r, err := webhooks.RedeliveryOf(op, "")
		return operationSnapshot(op, redeliveryBody(r, op.Key, op.State)), err
	}
	return a.mutate(c, cred,
		mutation{input: &req, publicFields: []string{"event"}, lookupErr: lookupErr, apply: apply, poll: poll})
}

func redeliveryBody(r webhooks.Redelivery, key once.Key, state once.State) gin.H {
	return gin.H{
		"event": r.Event, "endpoint": r.Endpoint, "delivery": key, "state": state, "operation": operationPath(key),
	}
}
