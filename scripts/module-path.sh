#!/bin/sh
# Prints the module path for a release: module-path.sh [github.com/acme/shop]. Without an argument, the first release
# takes the address of the remote origin, and a later release keeps the path that its users already import.
set -eu
cd "$(dirname "$0")/.."

# Reduce scheme://user@host:port/path.git or user@host:path.git to host/path. A local directory has no such address,
# and neither has an SSH alias without a domain. The URL may contain a password, so it is never printed.
origin=$(git config --get remote.origin.url | perl -ne '
	s{/*(\.git)?/*\s*\z}{};
	s{(?<=[/@])(?:ssh\.|www\.)?github\.com(?:-[\w-]+)?(?=[:/])}{github.com}i; # its other hosts and usual SSH aliases
	$host = qr{(?:[^/]*@)?([\w-]+(?:\.[\w-]+)+)};
	print lc($1), "/$2" if m{^[\w+]+://$host(?::\d+)?/+(.+)} or m{^$host:/*(.+)};
')

module=${1:-$(sed -n 's/^module //p' go.mod)}
[ "$module" != shop ] || module=$origin
if [ -z "$module" ]; then
	echo "release: the first release needs the repository's address, and the remote origin does not give one." \
		"Set origin, or pass a path such as MODULE=github.com/acme/shop" >&2
	exit 2
fi
if [ -n "$origin" ] && [ "$module" != "$origin" ]; then
	echo "release: warning: the module path is $module, but origin is $origin." >&2
	echo "Go will refuse these tags under origin's address. Unless you meant that, do not push them:" \
		"run \"git restore .\", and prepare the release again with MODULE=$origin" >&2
fi
echo "$module"
