-- +goose Up

-- Op.Store now has a prefix of its own. Which values are a handler's was not recorded, so all of them are copied.
UPDATE operations
SET checkpoint = checkpoint || (SELECT jsonb_object_agg('handler:' || key, value) FROM jsonb_each(checkpoint))
WHERE state <> 'done' AND checkpoint <> '{}';
