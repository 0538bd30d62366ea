#!/bin/sh
# Checks formatting, go.mod files, the library's portability, migrations, generated files and file length.
set -eu
GO=${GO:-go}
fail() {
	echo "verify: $1" >&2
	exit 1
}

unformatted=$(git ls-files '*.go' | xargs gofmt -l)
[ -z "$unformatted" ] || fail "not formatted; run gofmt -w on: $unformatted"

for file in $(git ls-files '*go.mod' ':!tools'); do
	$GO -C "$(dirname "$file")" mod tidy -diff >/dev/null || fail "$file is not tidy; run go mod tidy there"
done

for os in darwin windows; do
	GOOS=$os $GO -C once build ./... || fail "once does not build for $os"
done
for copy in once/LICENSE once/onceriver/LICENSE; do
	cmp -s LICENSE $copy || fail "$copy differs from LICENSE"
done

sh scripts/check-migrations.sh

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R templates "$work"
find "$work" -name '*_templ.go' -delete
$GO tool templ generate -log-level error -path "$work/templates"
diff -rq templates "$work/templates" || fail "generated templates are out of date; run make generate"

$GO run ./cmd/shop config | cmp -s - docs/config.md || fail "docs/config.md is out of date; run make generate"

$GO -C once run ./internal/listapi . onceriver >"$work/api.txt"
diff once/api.txt "$work/api.txt" || fail "the library's API has changed; if you meant that, run make generate"
if grep -E '^(once|oncestripe|onceadmin)\..*/stripe-go/' once/api.txt | grep -v '^oncestripe\.Requests\.'; then
	fail "these names expose a stripe-go type, which would tie a service to the library's version of it"
fi

long=$(git ls-files '*.go' | grep -v -e '_test\.go$' -e '_templ\.go$' | xargs wc -l |
	awk '$2 != "total" && $1 > 500 { print $2 }')
[ -z "$long" ] || fail "longer than 500 lines: $long"
echo "verify: ok"
