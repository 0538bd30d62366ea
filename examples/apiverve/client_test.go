package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDecode_ClassifiesResponses(t *testing.T) {
	for _, tc := range []struct {
		code int
		body string
		want *result // nil stops the job
	}{
		{200, `{"status":"ok","error":false,"data":"` + "\xff" + `"}`, &result{Code: 200, Data: []byte("\"\uFFFD\"")}},
		{200, `{"status":"error","error":"invalid"}`, &result{Code: 400, Error: "invalid"}},
		{404, `{"status":"error","error":"unknown"}`, &result{Code: 404, Error: "unknown"}},
		{429, `<html>`, &result{Code: 429}},
		{503, `<html>`, &result{Code: noResponse}},
		{200, `<html>`, nil},
		{404, `<html>`, nil},
	} {
		got, err := decode(tc.code, []byte(tc.body))
		if tc.want == nil {
			require.Error(t, err, tc)
			continue
		}
		require.NoError(t, err, tc)
		require.Equal(t, *tc.want, got)
	}
}
