#!/usr/bin/env bash
# Unpacks test262's language tests (commit 2e7cdfbe, May 2022) into the new folder $1. Needs Debian 12.
# TC39 publishes no package. Debian's sources of SpiderMonkey contain the tests, with their harness as shell.js.
set -euo pipefail
mkdir -p "$(dirname "$1")"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial suite
sed 's/^Types: deb$/Types: deb-src/' /etc/apt/sources.list.d/debian.sources >debian.sources
apt=(apt-get -qq -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work" -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work")
"${apt[@]}" update
"${apt[@]}" source --download-only mozjs102
archive=mozjs102_102.15.1.orig.tar.xz
sha256sum --check <<<"d0c68941d8a96529f131b01a574a45e8c29933a985a409c317455e58a4df9832  $archive"
tar -xf "$archive" -C suite --strip-components=5 --wildcards '*/js/src/tests/test262/'{shell.js,language}
mv suite "$1"
