package receipts

import (
	"encoding/json"
	"errors"
	"time"

	"once"
)

// defaultName is the shop's name in an email whose parameters have none.
const defaultName = "Once"

// Letterhead holds the settings that an email shows. They are frozen in its parameters when it is queued, so a later
// change cannot alter the email under its idempotency key.
//
// The zero value means defaultName and UTC. It adds no parameters, and stored fingerprints depend on that.
type Letterhead struct {
	ShopName string `json:"shop_name,omitempty"`
	Zone     string `json:"time_zone,omitempty"` // IANA name
}

// NewLetterhead returns the letterhead of a shop.
func NewLetterhead(name string, zone *time.Location) (h Letterhead) {
	if name != defaultName {
		h.ShopName = name
	}
	if zone != time.UTC {
		h.Zone = zone.String()
	}
	return h
}

// LetterheadOf returns the letterhead with which an email was queued.
func LetterheadOf(op once.Operation) Letterhead { return paramsOf(op).Letterhead }

// Stamp adds h to a message's payload, where the RequestFor functions find it.
func (h Letterhead) Stamp(payload []byte) ([]byte, error) {
	members := map[string]json.RawMessage{}
	if err := json.Unmarshal(payload, &members); err != nil || members == nil {
		return nil, errors.New("the message is not a JSON object")
	}
	members["letterhead"], _ = json.Marshal(h) // strings always encode
	return json.Marshal(members)
}
