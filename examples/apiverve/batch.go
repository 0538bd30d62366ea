package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// sendBatch is send for several items. Results are known to come back in request order, each with a code.
// The rest of this wire format is ASSUMED; check it against APIVerve's documentation before using it:
//
//	POST /{endpoint}/batch {"items":[{…}]}
//	{"status":"ok","data":{"results":[{"code":200,"data":{…}},{"code":429,"error":"…"}]}}
func (c client) sendBatch(ctx context.Context, items []item) ([]result, error) {
	r, err := c.post(ctx, "/batch", map[string][]item{"items": items})
	switch {
	case err != nil:
		return nil, err
	case shouldResend(r.Code):
		return slices.Repeat([]result{r}, len(items)), nil
	case r.Code != http.StatusOK:
		return nil, fmt.Errorf("the batch request failed with %d %q; try -batch 1", r.Code, r.Error)
	}

	// Results are matched by position, so a missing one would shift the rest to the wrong items. Resending would
	// only pay for the same response again.
	var data struct{ Results []result }
	if json.Unmarshal(r.Data, &data) != nil || len(data.Results) != len(items) ||
		slices.ContainsFunc(data.Results, func(r result) bool { return r.Code == noResponse }) {
		return nil, errors.New("expected one result with a code per item; use -batch 1 or correct batch.go")
	}
	return data.Results, nil
}
