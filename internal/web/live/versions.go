package live

import (
	"context"

	"shop/internal/platform/opstore"
)

// pollType updates the versions of the subjects of one type.
func (h *Hub) pollType(ctx context.Context, subjectType string, ids []string) error {
	versions, err := h.readVersions(ctx, subjectType, ids)
	if err != nil {
		return err
	}
	for id, version := range versions {
		h.update(Subject{subjectType, id}, version)
	}
	return nil
}

func (h *Hub) readVersions(ctx context.Context, subjectType string, ids []string) (map[string]string, error) {
	queries := opstore.NewQueries(h.db)
	if subjectType == OperationType {
		return queries.OperationVersions(ctx, ids)
	}
	return queries.SubjectVersions(ctx, subjectType, ids)
}
