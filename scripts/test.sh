#!/bin/sh
# Runs one test tier: test.sh fast | slow | examples [go test arguments].
# The Makefile builds both programs and starts a shared PostgreSQL first.
# shellcheck disable=SC2046,SC2086 # package lists are split on purpose
set -eu
go=${GO:-go}
race_packages='/(outbox|payments|stripe|receipts|jobs|httpx|live|ratelimit|web)$'

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
cp bin/shop bin/shopdev "$work" # A concurrent build may replace them.
export SHOP_TEST_BINARY="$work/shopdev" SHOP_TEST_PRODUCTION_BINARY="$work/shop"
gotestsum=$($go -C tools tool -n gotestsum)

# Tests mostly wait on PostgreSQL and timers, so run more of them than there are cores.
run() {
	"$gotestsum" --format pkgname --format-hide-empty-pkg --raw-command -- \
		$go test -json -count=1 -shuffle=on -timeout 15m -p "${TEST_P:-3}" -parallel "${TEST_PARALLEL:-4}" "$@"
}

# run_slow runs the tests in the current module's files that are tagged slow.
run_slow() {
	files=$(grep -rl --include='*_test.go' --exclude-dir=once '^//go:build slow' ./*)
	names=$(sed -n 's/^func \(Test[A-Za-z0-9_]*\)(.*/\1/p' $files | paste -sd '|' -)
	run -tags nomsgpack,slow -run "^($names)\$" $(echo "$files" | sed 's|/[^/]*$||' | sort -u)
}

case ${1:-} in
fast)
	failed=0
	for module in once once/onceriver .; do
		(cd $module && run ./...) || failed=1
	done
	exit $failed
	;;
slow)
	failed=0
	(cd once && run -race $($go list ./... | grep -v '/stripesim$')) || failed=1
	(cd once/onceriver && run -race .) || failed=1
	(cd once && run_slow) || failed=1
	run -race $($go list ./... | grep -E "$race_packages") || failed=1
	run_slow || failed=1
	(cd internal/dev/spectest && run ./...) || failed=1
	exit $failed
	;;
examples)
	shift
	cd examples
	if [ $# != 0 ]; then
		$go test -v -count=1 -timeout 15m -parallel 4 "$@"
		exit
	fi
	failed=0
	run ./... || failed=1
	for module in billing credits databasesql marketplace; do
		(cd $module && run ./...) || failed=1
	done
	exit $failed
	;;
*)
	echo "usage: test.sh fast | slow | examples" >&2
	exit 2
	;;
esac
