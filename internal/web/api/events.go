package api

import (
	"encoding/json"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/webhooks"
)

// eventPage is a part of the list of events. Next is always there: at the end
// it is where what comes later will be.
type eventPage struct {
	Data    []json.RawMessage `json:"data"`
	HasMore bool              `json:"has_more"`
	Next    string            `json:"next"`
}

// events lists what happened to the orders of the caller's merchant, oldest
// first. Whoever follows next misses nothing: see webhooks.Publish.
func (a *API) events(c *gin.Context, who auth.Credential) error {
	limit, err := pageSize(c)
	if err != nil {
		return err
	}
	after := c.Query("after")
	found, err := webhooks.Events(c.Request.Context(), a.Pool, who.Merchant, after, limit+1)
	if apperr.KindOf(err) == apperr.NotFound {
		return apperr.InvalidFields(apperr.Field{Name: "after", Problem: "It is not the id of an event."})
	}
	if err != nil {
		return err
	}
	list := eventPage{Data: []json.RawMessage{}, HasMore: len(found) > limit}
	for _, e := range found[:min(limit, len(found))] {
		list.Data = append(list.Data, json.RawMessage(e.Body))
		after = e.PublicID
	}
	list.Next = nextPage(c, after)
	return respond(c, list)
}
