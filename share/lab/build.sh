#!/bin/sh
# build.sh FOLDER PROGRAM: builds the Raft package of MIT's lab with the adapter, whose files lie beside this script.
# An overlay replaces the lab's simulated network and tester, so no file in FOLDER changes, and nothing is downloaded.
set -eu
adapter=$(cd "$(dirname "$0")" && pwd -P)
program=$2

fail() {
    echo "launcher: $*" >&2
    exit 1
}

package=
for folder in . raft1 raft src/raft1 src/raft; do
    if grep -qs '^func Make(' "$1/$folder"/*.go && [ -d "$1/$folder/../labrpc" ]; then
        package=$(cd "$1/$folder" && pwd -P)
        break
    fi
done
[ -n "$package" ] || fail "a folder must be the Go lab of 6.824 or 6.5840, with raft/ or raft1/ beside labrpc/"
command -v go >/dev/null || fail "the lab needs Go, which is not on PATH: install the package golang-go, or see go.dev"
src=$(dirname "$package")
cd "$src"
export GOPROXY=off GOWORK=off CGO_ENABLED=0

# The lab's packages have a prefix such as "6.5840/", "../", or none.
prefix=$(sed -n 's|^[^"/]*"\([^" ]*\)labrpc".*|\1|p' "$package"/*.go | head -n 1)
sed "s|\"lab/raft\"|\"$prefix${package##*/}\"|; s|\"lab/labrpc\"|\"${prefix}labrpc\"|" "$adapter/main.go" >"$adapter/main.lab"

# Go before 1.21 builds for a later version without a word, although loop variables mean something else there.
module=$(GO111MODULE=on go env GOMOD)
if [ -f "$module" ]; then
    wanted=$(sed -n 's/^go 1\.\([0-9]*\).*/\1/p' "$module")
    present=$(go version | sed 's/.*go1\.\([0-9]*\).*/\1/')
    [ "${wanted:-0}" -lt 22 ] || [ "$present" -ge "$wanted" ] || fail "$module needs Go 1.$wanted, but this is Go 1.$present"
    grep -E '^(module|go) ' "$module" >"$adapter/go.mod"
else # until 2020, the lab was no module
    export GO111MODULE=off
    [ "$prefix" = ../ ] || export GOPATH="${src%/*}"
fi

replace() { # replace PATH [FILE]: without a file, the path does not exist
    printf '%s\n' "$1" "${2:+$adapter/$2}" | sed 's/["\\]/\\&/g; s/.*/"&"/' | paste -s -d :
}

tester_files() {
    grep -lE '^type (Persister|rfsrv) struct|^[^/]*(\*testing\.T\b|tester\.(Tgid|TesterClnt|Config)\b)' "$package"/*.go |
        sed '/_test\.go$/d; s|.*/||'
}

replacements() {
    for file in "$src"/labrpc/*.go "$src"/tester1/*.go; do
        [ ! -f "$file" ] || replace "$file"
    done
    tester_files | while read -r file; do
        replace "$package/$file"
    done
    replace "$src/hive-adapter/main.go" main.lab
    replace "$src/labrpc/hive.go" labrpc.go
    if grep -q '^type Persister struct' "$package"/*.go; then
        sed 's/^package tester$/package raft/' "$adapter/persister.go" >"$adapter/persister.lab"
        replace "$package/hive_persister.go" persister.lab
    else
        replace "$src/tester1/hive_persister.go" persister.go
        replace "$src/tester1/hive_annotations.go" annotations.go
    fi
}

build() {
    printf '{"Replace": {%s}}\n' "$({ replacements && "$@"; } | paste -s -d , -)" >"$adapter/overlay.json"
    GOFLAGS=-buildvcs=false go build -overlay "$adapter/overlay.json" -o "$program" ./hive-adapter
}

# Go wants all modules that go.mod requires, but usually only the lab's tester uses them.
if [ -f "$module" ]; then
    build replace "$module" go.mod 2>"$adapter/errors" || build true 2>/dev/null && exit
else
    build true 2>"$adapter/errors" && exit
fi
cat "$adapter/errors" >&2
echo "launcher: these files belong to the lab's tester, and were left out: $(tester_files | paste -s -d ' ' -)" >&2
exit 1
