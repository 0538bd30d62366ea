-- +goose Up

-- Refund stored its ID under the name of a handler's step. Copy that to its own name, for refunds in flight.
UPDATE operations
SET checkpoint = checkpoint || jsonb_build_object('oncestripe:refund', checkpoint #> '{step:refund,result,id}')
WHERE state <> 'done' AND checkpoint #>> '{step:refund,result,id}' ~ '^(re|pyr)_';
