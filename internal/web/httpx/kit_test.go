package httpx_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/stretchr/testify/require"

	"shop/internal/web/httpx"
)

func TestSeeOther_StaysOnThisSite(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{
		"/cart?a=b#c": "/cart?a=b#c", "/a/#/../../b": "/a/#/../../b",
		"https://other.example": "/", "//other.example": "/", `/\other.example`: "/", "/\t/other.example": "/",
		"/a/#/../../\t/other.example/": "/", " //other.example": "/", "": "/",
	} {
		w := httptest.NewRecorder()
		c, _ := gin.CreateTestContext(w)
		c.Request = httptest.NewRequest(http.MethodGet, "/", nil)
		require.NoError(t, httpx.SeeOther(c, target))
		require.Equal(t, want, w.Header().Get("Location"), target)
	}
}
