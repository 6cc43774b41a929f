#!/bin/sh
# build.sh FOLDER PROGRAM: builds the Raft package of MIT's lab with the adapter, whose files lie beside this script.
# It uses an overlay, so no file in FOLDER changes, and nothing is downloaded.
set -eu
adapter=$(cd "$(dirname "$0")" && pwd -P)
program=$2
sources="main rpc disk contract watchdog"
persister_lines='^type Persister struct|^func \([^)]*[ *]Persister\)'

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
[ -n "$package" ] ||
    fail "a folder must be the Go lab of 6.824 or 6.5840: raft/ or raft1/ must be beside labrpc/, and define the function Make"
command -v go >/dev/null || fail "the lab needs Go, which is not on PATH: install the package golang-go, or see go.dev"
src=$(dirname "$package")
cd "$package"
export GOPROXY=off
version=$(go version | sed 's/.*go1\.\([0-9]*\).*/\1/')
[ "${version:-18}" -ge 18 ] || fail "the lab needs Go 1.18, but this is Go 1.$version"

# The lab's packages have a prefix such as "6.5840/". Until 2020, it was no module, and had "../" or none.
prefix=$(sed -n 's|^[^"/]*"\([^" ]*\)labrpc".*|\1|p' "$package"/*.go | head -n 1)
module=$(GO111MODULE=on go env GOMOD)
if [ ! -f "$module" ] || [ "${prefix:-../}" = ../ ]; then
    module=
    export GO111MODULE=off
    others=$(go env GOPATH)
    [ "$prefix" = ../ ] || export GOPATH="${src%/*}${others:+:$others}"
fi
wanted=$(sed -n 's/^go 1\.\([0-9]*\).*/\1/p' "${module:-/dev/null}")
[ "${wanted:-0}" -lt 22 ] || [ "$version" -ge 21 ] ||
    echo "launcher: go.mod names Go 1.$wanted, but in this Go 1.$version, all turns of a loop share its variables" >&2
for name in $sources; do
    sed "s|\"lab/raft\"|\"$prefix${package##*/}\"|; s|\"lab/labrpc\"|\"${prefix}labrpc\"|" "$adapter/$name.go" >"$adapter/$name.lab"
done

replace() { # replace PATH [FILE]: without a file, the path does not exist
    printf '%s\n' "$1" "${2:+$adapter/$2}" | sed 's/["\\]/\\&/g; s/.*/"&"/' | paste -s -d :
}

# leave_out reads paths. It removes these files from the build and lists them for the user, unless they are tests
# or hold the persister that the build keeps.
leave_out() {
    while read -r file; do
        if [ "${file%_test.go}" = "$file" ] && ! { $keeps_persister && grep -qE "$persister_lines" "$file"; }; then
            replace "$file"
            echo "${file#"$src"/}" >>"$adapter/unused"
        fi
    done
}

# The lab's tester may need modules that were never downloaded.
without_tester() {
    grep -ls '^package ' "$src"/labrpc/*.go "$src"/tester1/*.go | leave_out
    grep -lE '^type (Persister|rfsrv) struct|^[^/]*(\*testing\.T\b|tester\.(Tgid|TesterClnt|Config)\b)' "$package"/*.go | leave_out
    echo 'package labrpc; type ClientEnd struct{ _ int }' >"$adapter/end.lab"
    replace "$src/labrpc/hive_end.go" end.lab
    replace "$src/tester1/hive_annotations.go" annotations.go
    if $keeps_persister; then
        return
    elif grep -q '^type Persister struct' "$package"/*.go; then
        name=$(grep -h -m 1 '^package ' "$(grep -l '^func Make(' "$package"/*.go | head -n 1)")
        { echo "$name" && sed 1d "$adapter/persister.go"; } >"$adapter/persister.lab"
        replace "$package/hive_persister.go" persister.lab
    else
        replace "$src/tester1/hive_persister.go" persister.go
    fi
}

without_modules() {
    without_tester
    [ -z "$module" ] || { grep -E '^(module|go) ' "$module" >"$adapter/go.mod" && replace "$module" go.mod; }
}

# The solution may use anything of the tester. This is what `go build` compiles, but for the name of Call.
whole() {
    for file in "$src"/labrpc/*.go; do
        sed 's/^\(func ([a-zA-Z]* \*ClientEnd) \)Call(/\1simulatedCall(/' "$file" >"$adapter/${file##*/}.whole"
        replace "$file" "${file##*/}.whole"
    done
}

overlay() {
    for name in $sources; do
        replace "$src/hive-adapter/$name.go" "$name.lab"
    done
    replace "$src/labrpc/hive.go" labrpc.go
    "$1"
}

# build LAYOUT succeeds if the program compiles with that overlay, and has the lab's interface. Anything else that
# happens in the solution's init is for the check to report.
build() {
    : >"$adapter/unused"
    printf '{"Replace": {%s}}\n' "$(overlay "$1" | paste -s -d , -)" >"$adapter/overlay.json"
    go build -buildvcs=false -ldflags=-w -overlay "$adapter/overlay.json" -o "$program" ../hive-adapter 2>"$adapter/$1.errors" &&
        { (cd "$adapter" && timeout 10 "$program" --fits </dev/null 2>fits.errors) || [ $? != 3 ]; }
}

build_without_tester() (
    export GOWORK=off CGO_ENABLED=0
    keeps_persister=$1
    build without_modules || build without_tester
)

# The adapter's persister is the last resort, because a solution may rely on changes to its own.
if ! build_without_tester true && ! build whole && ! build_without_tester false; then
    if [ -s "$adapter/fits.errors" ]; then
        cat "$adapter/fits.errors" >&2
    elif go list -deps >/dev/null 2>&1; then
        # The errors are those of `go build`, unless that would download something first.
        go build -o /dev/null && cat "$adapter/whole.errors" >&2
    else
        cat "$adapter/without_modules.errors" >&2
    fi
    exit 1
fi
[ ! -s "$adapter/unused" ] || echo "not used, since the adapter takes their place: $(paste -s -d ' ' "$adapter/unused")" >&2
