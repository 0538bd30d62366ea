package admin

import (
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
	"shop/internal/receipts"
	"shop/internal/web/httpx"
	"shop/templates"
)

// letterPolicy is for a letter within a page: its own styles, and nothing that
// loads or runs.
const letterPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'self'; base-uri 'none'; form-action 'none'; sandbox"

// readReceipt finds a letter in the ledger and writes it again.
func (a *Admin) readReceipt(c *gin.Context) (sent receipts.Sent, m receipts.Mail, same bool, err error) {
	id, err := strconv.ParseInt(c.Param("id"), 10, 64)
	if err != nil {
		return sent, m, false, apperr.New(apperr.NotFound, "There is no such receipt.")
	}
	if sent, err = a.Receipts.Get(c.Request.Context(), id); err != nil {
		return sent, m, false, err
	}
	m, hash, err := a.Letters.Letter(c.Request.Context(), sent.OpKey)
	return sent, m, hash == sent.ContentHash, err
}

func (a *Admin) receipt(c *gin.Context) error {
	sent, m, same, err := a.readReceipt(c)
	if err != nil {
		return err
	}
	op, now, lines, err := a.readStory(c.Request.Context(), string(sent.OpKey))
	if err != nil {
		return err
	}
	v := templates.AdminThingView{AdminShell: a.shell(c), Now: now, BackURL: "/admin/receipts", Back: "Receipts", Timeline: lines,
		Title: templates.Capital(sent.Kind) + " " + strconv.FormatInt(sent.ID, 10), Subject: m.Subject,
		Lead:     "This is the letter as it was sent: its content has the hash that the ledger keeps.",
		Sections: []templates.Section{{Name: "ledger", Heading: "In the ledger", Table: receiptTable([]receipts.Sent{sent})}},
		FrameURL: "/admin/receipts/" + c.Param("id") + "/letter", Frame: "The letter",
		Texts:   []templates.TextBlock{{Name: "text", Heading: "As text", Text: m.Text}, {Name: "ids", Heading: "Message-ID and hash", Text: m.MessageID + "\n" + sent.ContentHash}},
		JSONURL: "/admin/api/receipts/" + c.Param("id")}
	v.EventsURL = eventsOf(op)
	if !same {
		v.Lead = "Written again by this release, which writes it differently: its content no longer has the hash that the ledger keeps. What it says is frozen; how it looks is not."
	}
	return httpx.Render(c, http.StatusOK, templates.AdminThingPage(v))
}

func (a *Admin) receiptJSON(c *gin.Context) error {
	sent, m, same, err := a.readReceipt(c)
	if err != nil {
		return err
	}
	_, _, lines, err := a.readStory(c.Request.Context(), string(sent.OpKey))
	if err != nil {
		return err
	}
	t := receiptTable([]receipts.Sent{sent})
	return writeJSON(c, append(rowObject(t, t.Rows[0]), member{"subject", m.Subject}, member{"text", m.Text}, member{"html", m.HTML}, member{"as_sent", same},
		member{"timeline", lines}))
}

// letter is the document within the page of a receipt.
func (a *Admin) letter(c *gin.Context) error {
	_, m, _, err := a.readReceipt(c)
	if err != nil {
		return err
	}
	c.Header("Content-Security-Policy", letterPolicy)
	// Browsers refuse a sandboxed document that also wants a group of windows of its own (HTML Living Standard §7.1.3.2).
	c.Writer.Header().Del("Cross-Origin-Opener-Policy")
	c.Header("Cache-Control", "no-store")
	c.Data(http.StatusOK, "text/html; charset=utf-8", []byte(m.HTML))
	return nil
}
