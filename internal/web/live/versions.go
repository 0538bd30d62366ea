package live

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// subjectVersionsSQL selects, for each of the subjects that has operations, a value that changes whenever one does.
const subjectVersionsSQL = `
	SELECT subject_id, sum(extract(epoch FROM updated_at))::text
	FROM operations
	WHERE subject_type = $1 AND subject_id = ANY($2)
	GROUP BY subject_id`

// operationVersionsSQL selects the ID of each operation's latest event.
const operationVersionsSQL = `
	SELECT op_key, max(id)::text
	FROM operation_events
	WHERE op_key = ANY($1)
	GROUP BY op_key`

// pollType updates the versions of the subjects of one type.
func (h *Hub) pollType(ctx context.Context, subjectType string, ids []string) error {
	sql, args := subjectVersionsSQL, []any{subjectType, ids}
	if subjectType == OperationType {
		sql, args = operationVersionsSQL, []any{ids}
	}

	var id, version string
	rows, _ := h.db.Query(ctx, sql, args...)
	_, err := pgx.ForEachRow(rows, []any{&id, &version}, func() error {
		h.update(Subject{subjectType, id}, version)
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading %s versions: %w", subjectType, err)
	}
	return nil
}
