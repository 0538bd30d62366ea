package templates

import "strings"

// ActionWords turns the name of an action in the audit log into a title.
func ActionWords(action string) string {
	known := map[string]string{
		"replay": "Replayed", "check_status": "Status checked", "release_lease": "Lease released", "abandon": "Abandoned",
		"refund": "Refund asked for", "return_payment": "Orphan payment returned", "resend_receipt": "Receipt sent again", "recheck": "Event checked again", "redeliver": "Webhook delivered again", "republish": "Message republished",
		"sign_in": "Signed in", "sign_in.wrong_code": "Wrong code after the right password", "user.add": "Account added", "user.role": "Role changed", "user.disable": "Account disabled",
		"user.enable": "Account enabled", "user.password": "Password changed", "user.second_factor": "Second factor changed",
		"user.sign_out_everywhere": "Signed out everywhere", "bulk": "Bulk started", "request.bulk": "Second person asked for: bulk", "bulk.stop": "Bulk stopped", "job.retry": "Jobs retried", "key.add": "API key made", "capture": "Capture asked for", "void": "Void asked for", "charge": "Further charge asked for", "key.revoke": "API key revoked", "job.cancel": "Jobs canceled", "job.delete": "Jobs deleted", "queue.pause": "Queue paused",
		"queue.resume": "Queue resumed",
	}
	if words := known[action]; words != "" {
		return words
	}
	verb, what, ok := strings.Cut(action, ".")
	if !ok {
		return Capital(strings.ReplaceAll(action, "_", " "))
	}
	what = strings.ReplaceAll(what, "_", " ")
	switch verb {
	case "request":
		return "Second person asked for: " + what
	case "approve":
		return "Approved: " + what
	case "reject":
		return "Rejected: " + what
	}
	return Capital(verb) + " " + what
}

func orDash(s string) string {
	if s == "" {
		return "–"
	}
	return s
}

func messageFor(errs []FieldError, field string) string {
	for _, e := range errs {
		if e.Field == field {
			return e.Message
		}
	}
	return ""
}

// shellLine is a line for a shell that prints the digest of a text.
func shellLine(text string) string {
	return "printf '%s' '" + strings.ReplaceAll(text, "'", `'\''`) + "' | sha256sum"
}

// bulkTitle says how a bulk stands.
func bulkTitle(v AdminBulkView) string {
	if v.Stuck != "" {
		return "Stuck"
	}
	switch v.State {
	case "planning":
		return "The plan, which is not whole yet"
	case "planned":
		return "The plan"
	case "awaiting_approval":
		return "The plan, which waits for a second person"
	case "running":
		return "Under way"
	case "stopped":
		return "Stopped"
	}
	return "Done"
}

func bulkButton(v AdminBulkView) string {
	if v.Second {
		return "Ask for approval"
	}
	if v.Moves != "" {
		return v.Action + " " + itoa(v.Open) + ", moving at most " + v.Moves
	}
	return v.Action + " " + itoa(v.Open)
}

// bulkProgress says in a sentence how far a bulk has come.
func bulkProgress(v AdminBulkView) string {
	text := itoa(v.Done) + " done, " + itoa(v.Refused) + " rejected"
	if v.Failed > 0 {
		text += ", " + itoa(v.Failed) + " failed"
	}
	if v.Skipped > 0 {
		text += ", " + itoa(v.Skipped) + " skipped"
	}
	if v.Open > 0 {
		text += ", " + itoa(v.Open) + " to go"
	}
	return text + "."
}
