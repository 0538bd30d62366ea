-- +goose Up

-- fold_name returns the form in which the dashboard's search compares names. It is the same for every letter case.
-- From the inside out:
--
--   normalize  unifies the ways to encode a letter, such as with a combining accent or in full width.
--   lower      uses ICU, because the database's own locale may know only ASCII. It turns the capital sharp s, which
--              upper would keep, into the small one.
--   upper      comes last because the lowercase of a Greek sigma depends on whether it ends the text.
--   replace    drops the combining dot that the previous steps leave of a Turkish dotted I.
--   left       keeps an index entry within PostgreSQL's size limit, because normalizing can lengthen a name.
--
-- A database without ICU or UTF-8 must still accept orders, so it falls back on its own locale.
-- +goose StatementBegin
DO $$
BEGIN
    IF getdatabaseencoding() = 'UTF8' AND to_regcollation('"und-x-icu"') IS NOT NULL THEN
        CREATE FUNCTION fold_name(name text) RETURNS text IMMUTABLE PARALLEL SAFE
        RETURN left(replace(upper(lower(normalize(name, NFKC) COLLATE "und-x-icu")), 'I' || chr(775), 'I'), 200);
    ELSE
        CREATE FUNCTION fold_name(name text) RETURNS text IMMUTABLE PARALLEL SAFE
        RETURN upper(name);
    END IF;
END $$;
-- +goose StatementEnd

-- PostgreSQL maintains the expression, so the index is also right for orders that 0.4.0 places or erases. In the "C"
-- collation, names with the same beginning are adjacent. The included columns allow an index-only scan.
CREATE INDEX orders_name ON orders ((fold_name(name) COLLATE "C")) INCLUDE (id, name);

-- A search with more than 10,000 results shows the planner's estimate of their number, which needs statistics on the
-- new expression. Statistics on a nearly empty table would only make plans worse: see analyze in migrations.go.
-- +goose StatementBegin
DO $$
BEGIN
    IF EXISTS (SELECT FROM orders OFFSET 10000) THEN
        ANALYZE orders;
    END IF;
END $$;
-- +goose StatementEnd
