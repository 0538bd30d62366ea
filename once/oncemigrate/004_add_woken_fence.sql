-- The operation's fencing token when Client.Wake was last called, or NULL if no wake-up is outstanding. It has no
-- meaning once the operation is done.
ALTER TABLE operations
    ADD COLUMN woken_fence bigint;
