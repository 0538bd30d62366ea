package oncestripe

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/form"

	"once"
)

// The requests here return JSON as it is, so they work with objects and API versions that stripe-go v76 does not know.

// rawRequest is a GET, or a POST if it has an idempotency key.
type rawRequest struct {
	name   string // for the timeline
	path   string
	params Params
	key    string
}

func (r Requests) sendRaw(ctx context.Context, q rawRequest) (body json.RawMessage, _ once.CallInfo, _ error) {
	method, params, values := http.MethodGet, stripe.Params{}, &form.Values{}
	if q.key != "" {
		method, params = http.MethodPost, r.keyed(q.key)
	}
	if r.version != "" {
		params.Headers = http.Header{"Stripe-Version": {r.version}}
	}
	for _, name := range slices.Sorted(maps.Keys(q.params)) {
		values.Add(name, q.params[name])
	}
	call, err := r.Send(ctx, q.name, &params, func() (*stripe.APIResponse, error) {
		var response stripe.APIResource
		err := r.api.Events.B.CallRaw(method, q.path, r.api.Events.Key, values, &params, &response)
		if failed, ok := errors.AsType[*url.Error](err); ok {
			failed.URL, _, _ = strings.Cut(failed.URL, "?") // keep the query out of logs: it can hold an email address
		}
		if err != nil {
			return nil, err
		}
		body = response.LastResponse.RawJSON
		return response.LastResponse, nil
	})
	if e, ok := errors.AsType[*Error](err); ok && e.Executed && q.key == "" {
		// This request is a read, such as the lookup of Create. A handler takes Executed as proof that the object was
		// not created, and a refused read proves no such thing.
		e.Executed = false
	}
	return body, call, err
}

// rawObject returns the object in the response to a request.
func (r Requests) rawObject(ctx context.Context, q rawRequest) (Object, once.CallInfo, error) {
	body, call, err := r.sendRaw(ctx, q)
	if err != nil {
		return Object{}, call, err
	}
	object := decodeObject(body).Object
	if object.ID == "" {
		return object, call, &Error{Message: "the response to " + q.path + " has no ID", lost: q.key != ""}
	}
	call.Result = object.Status
	return object, call, nil
}

// rawPage returns the page after cursor of the list at path. Results of the Search API must fit on one page, because
// that API uses another kind of cursor.
func (r Requests) rawPage(
	ctx context.Context, path string, filter Params, cursor string,
) (page pageOf[json.RawMessage], _ once.CallInfo, _ error) {
	params := Params{"limit": "100"}
	if maps.Copy(params, filter); cursor != "" {
		params["starting_after"] = cursor
	}
	body, call, err := r.sendRaw(ctx, rawRequest{name: "find", path: path, params: params})
	if err != nil {
		return page, call, err
	}
	var list struct {
		Object  string            `json:"object"`
		Data    []json.RawMessage `json:"data"`
		HasMore bool              `json:"has_more"`
	}
	if json.Unmarshal(body, &list) != nil || list.Object != "list" && list.Object != "search_result" {
		return page, call, invalidParams(path + " is not a list")
	}
	if page.Items = list.Data; list.HasMore && len(list.Data) > 0 {
		page.Next = decodeObject(list.Data[len(list.Data)-1]).ID
	}
	return page, call, nil
}

// anyObject is what objects of every type have in common.
type anyObject struct {
	Object
	metadata map[string]string
}

// decodeObject decodes the fields that all objects share. It leaves a field empty if the field is missing or has an
// unexpected type.
func decodeObject(data json.RawMessage) anyObject {
	var fields struct {
		ID       string            `json:"id"`
		Status   string            `json:"status"`
		Metadata map[string]string `json:"metadata"`
	}
	_ = json.Unmarshal(data, &fields)
	return anyObject{Object{ID: fields.ID, Status: fields.Status, JSON: data}, fields.Metadata}
}
