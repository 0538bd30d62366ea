#!/bin/sh
# Prepares a release: release.sh v0.6.0 [github.com/acme/shop]. It edits files, and prints the Git commands that
# publish them. See "Publish a release" in CONTRIBUTING.md.
# shellcheck disable=SC2016 # the variables in single quotes are Perl's
set -eu
cd "$(dirname "$0")/.."
fail() {
	echo "release: $1" >&2
	exit 2
}

VERSION=${1:-}
export VERSION
number=${VERSION#v}
tags="$VERSION once/$VERSION once/onceriver/$VERSION"

# From v2 on, Go requires the major version in every module path.
perl -e 'exit($ENV{VERSION} !~ /\Av[01](\.(0|[1-9][0-9]*)){2}\z/)' ||
	fail "\"$VERSION\" is not of the form v0.N.N or v1.N.N. Example: make release VERSION=v0.6.0"
[ -e .git ] || fail "this directory is not the root of a Git repository"
changes=$(git status --porcelain --untracked-files=normal)
[ -z "$changes" ] || fail "commit or remove these changes first:
$changes"
for tag in $tags; do
	[ -z "$(git tag --list "$tag")" ] || fail "the tag $tag already exists"
done
grep -qxF "const version = \"$number\"" internal/cli/run.go || fail "the version in internal/cli/run.go is not $number"
grep -qxE "## $number - [0-9]{4}-[0-9]{2}-[0-9]{2}" CHANGELOG.md ||
	fail "CHANGELOG.md needs a heading such as \"## $number - $(date +%F)\""
MODULE=$(sh scripts/module-path.sh "${2:-}")
export MODULE

# Edit a clone, so that a step that fails leaves the checkout unchanged.
checkout=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM
git -c advice.detachedHead=false clone --quiet . "$work/clone"
cd "$work/clone"

sh scripts/rename.sh "$MODULE" >/dev/null

# Go ignores the replace directives of a dependency, so each requirement between our modules must name a real tag.
git ls-files -z '*go.mod' | xargs -0 perl -pi -e 's{^(\t|require )\Q$ENV{MODULE}\E(/\S+)? \Kv\S+}{$ENV{VERSION}}'

# edit FILE SUBSTITUTION fails if the text that it replaces has been reworded.
edit() {
	perl -0777 -pi -e "$2 or exit 1" "$1" || fail "cannot find the setup text in $1; update scripts/release.sh"
}

SETUP="Add the library to your module:

\`\`\`sh
go get $MODULE/once@$VERSION
go mod tidy   # once your code imports it
\`\`\`

To start from an example such as [credits](../examples/credits), copy its directory and run this in the copy:

\`\`\`sh
go mod edit -dropreplace $MODULE/once
go mod tidy
\`\`\`
"
export SETUP
if grep -q -e ' -replace ' once/README.md; then
	edit once/README.md 's{^The module is not published\..*?^```\n}{$ENV{SETUP}}ms'
fi
edit once/README.md 's{^go get \Q$ENV{MODULE}\E/once\K\@\S+}{\@$ENV{VERSION}}m'
edit once/README.md 's{^go install \S+/cmd/once\K.*}{\@$ENV{VERSION}}m'
edit once/onceriver/doc.go 's{(^//\tgo .*\n)+}{//\tgo get $ENV{MODULE}/once/onceriver\@$ENV{VERSION}\n}m'

git diff-files --patch >"$work/patch"
cd "$checkout"
[ ! -s "$work/patch" ] || git apply --whitespace=nowarn "$work/patch"

echo "Prepared $MODULE $VERSION. Review it with git diff, and run make lint verify test. To publish it, run:"
echo
echo "  git commit --all --allow-empty -m 'release: $VERSION' &&"
for tag in $tags; do
	echo "  git tag -m $tag $tag &&"
done
echo "  git push --atomic origin HEAD $tags"
