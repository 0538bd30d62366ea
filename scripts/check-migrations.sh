#!/bin/sh
# Checks that migrations are append-only. migrations/SHA256SUMS lists every migration, and may only gain lines.
set -eu
sums=migrations/SHA256SUMS

fail() {
	echo "verify: $1" >&2
	exit 1
}

sha256() { if command -v sha256sum >/dev/null; then sha256sum "$@"; else shasum -a 256 "$@"; fi; }

actual=$(sha256 once/oncemigrate/*.sql internal/outbox/*.sql migrations/baseline/*.sql migrations/*.sql)
while read -r line; do
	echo "$actual" | grep -qxF "$line" ||
		fail "${line##* } was changed or removed; undo that, and put the change in a new migration"
done <$sums

new=$(echo "$actual" | grep -vxFf $sums) && fail "a migration is not listed; append this to $sums:
$new"

for file in once/oncemigrate/*.sql; do
	grep -qF "\"${file##*/}\"" migrations/migrations.go ||
		fail "the shop never applies $file; add it to libraryMigrations"
done

# The history starts at the commit that added the baseline. A shallow clone checks only the part that it has.
start=$(git log --diff-filter=A --format=%H -- migrations/baseline | tail -n 1)
removed=$({ git log -p --no-color --format= "$start..HEAD" -- $sums && git diff --no-color HEAD -- $sums; } |
	sed -n 's/^-\([0-9a-f]\{64\} \)/\1/p' | grep -vxFf $sums) &&
	fail "$sums is append-only; restore these lines and their migrations:
$removed"
exit 0
