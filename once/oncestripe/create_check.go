package oncestripe

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"once"
)

// These checks apply to an object that Create has found or made. See "The create protocol" in once/DESIGN.md.

// checkAmount returns an error if the object that the list has shown was made for another amount or currency. After a
// restore, no checkpoint or fingerprint is left to show that the parameters have changed.
func (cr *creation) checkAmount() error {
	for _, name := range slices.Sorted(maps.Keys(cr.Params)) {
		if top, _, _ := strings.Cut(name, "["); top != "amount" && top != "currency" {
			continue
		}
		if actual, ok := cr.object.field(name); ok && !strings.EqualFold(actual, cr.Params[name]) {
			if cr.op.ProviderRef == "" {
				cr.op.SetProviderRef(cr.object.ID)
			}
			return &once.StuckError{Reason: ReasonAmountMismatch, Err: fmt.Errorf(
				"%w: this operation has already created %s, whose %s is %q instead of %q; "+
					"settle the difference separately, and then resolve it",
				ErrAmountMismatch, cr.object.ID, name, actual, cr.Params[name])}
		}
	}
	return nil
}

// checkListed returns a StuckError if the object lacks the reference or the ListBy value by which creation.find looks
// for it. After a restore, the lookup would miss such an object, and Create could make a second one.
//
// The error is only a warning, so it is returned once. An operator's retry goes on with the same object, whose ID is
// already in the checkpoint.
func (cr *creation) checkListed(object Object) error {
	_, isDeleted := object.field("deleted")
	// There is nothing to check if the object is deleted, or if creation.reread has returned only its ID.
	if _, isRead := object.field("object"); !isRead || isDeleted || cr.op.CancelRequested {
		return nil
	}
	var problem string
	value, ok := object.field(cr.ListBy)
	switch {
	case decodeObject(object.JSON).metadata[MetadataReference] != cr.reference:
		problem = "lacks its " + MetadataReference + " in its metadata"
	case ok && value != cr.Params[cr.ListBy] && cr.Path != "/v1/customers": // searchCustomers finds a changed email
		problem = "has another " + cr.ListBy + " than was sent"
	default:
		return nil
	}

	name, reported := "unlisted:"+cr.Name, false
	if err := cr.op.Adapter().Load(name, &reported); err != nil || reported {
		return err
	}
	cr.op.Adapter().Store(name, true)
	return &once.StuckError{Reason: ReasonUnlistedObject, Err: fmt.Errorf(
		"%s has been created, but %s, so a restore could create it again; "+
			"correct the object or the call's ListBy, and retry to go on with this object", object.ID, problem)}
}

// field returns a string, number or boolean of the object as text, for comparison with a request's parameter. A null
// counts as "". name is in form notation, such as "a[b]".
//
// ok is false if the field is an object or an array, or is missing. A missing field is normal: Stripe does not return
// every parameter under its own name.
func (o Object) field(name string) (text string, ok bool) {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(o.JSON))
	decoder.UseNumber()
	_ = decoder.Decode(&value)
	for key := range strings.SplitSeq(strings.ReplaceAll(name, "]", ""), "[") {
		fields, _ := value.(map[string]any)
		if value, ok = fields[key]; !ok {
			return "", false
		}
	}
	switch value.(type) {
	case string, json.Number, bool:
		return fmt.Sprint(value), true
	}
	return "", value == nil
}
