#!/bin/sh
# Gives the modules a new path: rename.sh github.com/acme/shop. The library becomes github.com/acme/shop/once.
# Names that are stored or exported, such as keys, metrics and tracers, do not change.
set -eu
cd "$(dirname "$0")/.."
fail() {
	echo "rename: $1" >&2
	exit 2
}

NEW=${1:-}
export NEW
perl -e 'exit($ENV{NEW} !~ m{\A[a-z0-9][a-z0-9-]*(\.[a-z0-9-]+)+(/\w([\w.-]*\w)?)*\z}a)' ||
	fail "\"$NEW\" is not a module path with a domain. Example: make rename MODULE=github.com/acme/shop"
if echo "$NEW" | grep -qE '/(internal|vendor|v[0-9]+)(/|$)'; then
	fail "$NEW contains internal, vendor or a major version, which have a special meaning in Go"
fi

SHOP=$(sed -n 's/^module //p' go.mod)
ONCE=$(sed -n 's/^module //p' once/go.mod)
export SHOP ONCE

# each runs a command on the files with a name, outside hidden directories.
each() {
	name=$1
	shift
	find . \( -name '.?*' -o -name node_modules \) -prune -o -type f -name "$name" -exec "$@" {} +
}

# shellcheck disable=SC2016 # the variables are Perl's
rewrite='
	BEGIN {
		%new = ($ENV{SHOP} => $ENV{NEW}, $ENV{ONCE} => "$ENV{NEW}/once");
		$old = qr/\Q$ENV{ONCE}\E|\Q$ENV{SHOP}\E/;
	}
	if ($ARGV =~ /go\.mod$/) {
		s{^(\t|module |require |replace )($old)(?=[/\s])}{$1$new{$2}};
	} elsif ($ARGV =~ /dependabot\.yml$/) {
		s{(dependency-name: )($old)(?=[/\s])}{$1$new{$2}};
	} elsif (/^import \($/ .. /^\)/ or /^import /) {
		s{"($old)(?=[/"])}{"$new{$1}};
	} elsif ($ARGV =~ /(\.md|\/doc\.go)$/) {
		s{(-require |-replace |-dropreplace |go get |go install )($old)(?=[/@=\s])}{$1$new{$2}}g;
		s{^([ +]\t")($old)(?=[/"])}{$1$new{$2}}; # imports in a diff
	} else {
		s{["[]\K\Q$ENV{SHOP}\E/(?="|cmd/|internal/)}{$ENV{NEW}/}g; # tests and doc links that name packages
	}
'
for name in go.mod '*.go' '*.templ' '*.md'; do
	each "$name" perl -pi -e "$rewrite"
done
[ ! -f .github/dependabot.yml ] || perl -pi -e "$rewrite" .github/dependabot.yml

# The new paths sort differently.
each '*.go' gofmt -w
each go.mod sh -c 'for file; do "${GO:-go}" mod edit -fmt "$file" || exit; done' sh
echo "rename: the shop is now $NEW, and the library is $NEW/once"
