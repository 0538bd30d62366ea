package httpx

import (
	"errors"
	"io"
	"net/http"
	"os"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
)

// Body reads the body of a request. One that breaks off, is not framed as HTTP
// demands or does not come in time is the sender's fault and not ours.
func Body(c *gin.Context) ([]byte, error) {
	raw, err := io.ReadAll(c.Request.Body)
	if err == nil || errors.As(err, new(*http.MaxBytesError)) {
		return raw, err
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, apperr.New(apperr.TooSlow, "The body did not arrive in time. Nothing was changed; send the request again.").Because(err)
	}
	return nil, apperr.New(apperr.Malformed, "The body could not be read to its end; it may have been cut off on the way. Nothing was changed.").Because(err)
}
