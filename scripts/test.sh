#!/bin/sh
# Runs one test tier: test.sh fast | slow | examples [go test arguments]. It ends with the slowest tests, and the time
# of each stage, which includes compiling.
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
export GORACE=atexit_sleep_ms=0
gotestsum=$($go -C tools tool -n gotestsum)

failed=0

# run STAGE MODULE ARGUMENT... runs go test in a module's directory. Tests also wait on PostgreSQL and timers, so it
# runs more of them than there are cores. It leaves go vet to make lint.
run() {
	stage=$1 module=$2 start=$(date +%s)
	shift 2
	"$gotestsum" --format pkgname --format-hide-empty-pkg --jsonfile "$work/stage.json" --raw-command -- \
		$go -C "$module" test -json -vet=off -count=1 -shuffle=on -timeout 30m \
		-p "${TEST_P:-3}" -parallel "${TEST_PARALLEL:-4}" "$@" || failed=1
	cat "$work/stage.json" >>"$work/all.json"
	printf '%5d s  %s\n' $(($(date +%s) - start)) "$stage" >>"$work/stages"
}

# run_slow STAGE MODULE runs the tests in a module's files that are tagged slow.
run_slow() {
	files=$(cd "$2" && grep -rl --include='*_test.go' --exclude-dir=once '^//go:build slow' ./*)
	names=$(cd "$2" && sed -n 's/^func \(Test[A-Za-z0-9_]*\)(.*/\1/p' $files | paste -sd '|' -)
	run "$1" "$2" -tags nomsgpack,slow -run "^($names)\$" $(echo "$files" | sed 's|/[^/]*$||' | sort -u)
}

case ${1:-} in
fast)
	run library once ./...
	run onceriver once/onceriver ./...
	run shop . ./...
	;;
slow)
	run 'library, race detector' once -race $($go -C once list ./... | grep -v '/stripesim$')
	run 'onceriver, race detector' once/onceriver -race .
	run_slow 'library, slow' once
	run 'shop, race detector' . -race $($go list ./... | grep -E "$race_packages")
	run_slow 'shop, slow' .
	run 'simulator conformance' internal/dev/spectest ./...
	;;
examples)
	shift
	if [ $# != 0 ]; then
		$go -C examples test -v -count=1 -timeout 30m -parallel 4 "$@"
		exit
	fi
	for file in examples/go.mod examples/*/go.mod; do
		run "${file%/*}" "${file%/*}" ./...
	done
	;;
*)
	echo "usage: test.sh fast | slow | examples" >&2
	exit 2
	;;
esac

printf '\nSlowest tests:\n'
"$gotestsum" tool slowest --jsonfile "$work/all.json" --num "${TEST_SLOWEST:-10}"
printf '\nStages:\n'
cat "$work/stages"
exit $failed
