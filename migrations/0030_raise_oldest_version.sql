-- +goose Up

-- Running processes of 0.3.0 exit. Earlier versions do not read oldest_version, so delete the checksums that they
-- need to start.
UPDATE oldest_version SET version = '0.4.0', last_migration = 30;
DELETE FROM migration_checksums WHERE version < 29;

-- An upgraded database may have these rows, which nothing reads or clears.
DELETE FROM reconciliation_cursors WHERE name = 'stripe-events';
DELETE FROM alerts WHERE code = 'periodic_fetch_events';
