package admin

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// inspected is what the key inspector says of a kind and an identity.
type inspected struct {
	Kind      string          `json:"kind"`
	Canonical string          `json:"canonical"` // RFC 8785
	Key       operations.Key  `json:"key"`
	Operation *operationBrief `json:"operation"` // null when there is none
}

type operationBrief struct {
	State   operations.State    `json:"state"`
	Outcome *operations.Outcome `json:"outcome,omitempty"`
	Subject string              `json:"subject"`
	op      operations.Operation
}

// inspect derives a key. An Invalid error says what is wrong with the identity.
func (a *Admin) inspect(c *gin.Context, kind, identity string) (inspected, error) {
	if !json.Valid([]byte(identity)) {
		return inspected{}, apperr.New(apperr.Invalid, "This is not JSON. Names and texts stand in double quotes, as in {\"orderId\":1042}.")
	}
	key, canonical, err := operations.Derive(kind, []byte(identity))
	if err != nil {
		return inspected{}, apperr.New(apperr.Invalid, "This identity has no key: %v.", err)
	}
	found := inspected{Kind: kind, Canonical: string(canonical), Key: key}
	op, err := a.Ops.Get(c.Request.Context(), key)
	if errors.Is(err, operations.ErrNotFound) {
		return found, nil
	}
	if err != nil {
		return inspected{}, err
	}
	found.Operation = &operationBrief{State: op.State, Outcome: op.Outcome, Subject: op.SubjectType + " " + op.SubjectID, op: op}
	return found, nil
}

func (a *Admin) inspector(c *gin.Context) error {
	v := templates.AdminInspectorView{AdminShell: a.shell(c), Kinds: kinds, Kind: c.Query("kind"), Identity: c.Query("identity")}
	if v.Kind == "" && v.Identity == "" {
		return httpx.Render(c, http.StatusOK, templates.AdminInspectorPage(v))
	}
	found, err := a.inspect(c, v.Kind, v.Identity)
	if wrong, ok := errors.AsType[*apperr.Error](err); ok && wrong.Kind == apperr.Invalid {
		v.Problem = wrong.Message
		return httpx.Render(c, http.StatusUnprocessableEntity, templates.AdminInspectorPage(v))
	}
	if err != nil {
		return err
	}
	v.Canonical, v.Key = found.Canonical, string(found.Key)
	if found.Operation != nil {
		row := a.facts(found.Operation.op)
		v.Operation = &row
	}
	return httpx.Render(c, http.StatusOK, templates.AdminInspectorPage(v))
}

// inspectorAPI is the same as JSON.
func (a *Admin) inspectorAPI(c *gin.Context) error {
	found, err := a.inspect(c, c.Query("kind"), c.Query("identity"))
	if err != nil {
		return err
	}
	c.Header("Cache-Control", "no-store")
	c.JSON(http.StatusOK, found)
	return nil
}
