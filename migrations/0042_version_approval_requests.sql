-- +goose Up

-- The version of the request's target that its requester saw. Approval needs the same version, so a request that 0.5.0
-- has made without one can only be rejected. An erasure needs none.
ALTER TABLE approval_requests ADD COLUMN version text NOT NULL DEFAULT '';

-- A request to settle has kept the same version among its parameters until now.
UPDATE approval_requests
SET version = coalesce(settlement ->> 'version', '')
WHERE state = 'pending' AND action = 'mark_as_settled';
