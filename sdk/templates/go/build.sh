#!/bin/sh
# Makes the component plugin.wasm. Needs Go 1.27 or newer, and npm for the tool that makes a
# component of Go's module; what is installed stays in .build.
set -eu
cd "$(dirname "$0")"
jco=.build/node_modules/.bin/jco
[ -x "$jco" ] || echo "installing jco into .build (first build only)" >&2
[ -x "$jco" ] || npm install --silent --no-save --prefix .build @bytecodealliance/jco@1.43.0
# Here, where Go can say it, comes to light what can't be in the manifest.
GOTRACEBACK=none go run .
GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -trimpath -ldflags='-s -w' -o .build/core.wasm .
"$jco" embed .build/core.wasm --wit wit --world-name plugin --output .build/typed.wasm
output=$("$jco" new .build/typed.wasm --wasi-reactor --output plugin.wasm 2>&1) || {
    missing=$(printf '%s\n' "$output" | sed -n 's/.*requires an import interface named .\(.*\).$/\1/p')
    [ -z "$missing" ] || output="the plugin uses an interface that wit/world.wit lacks. Add this line to its imports:
  import $missing;"
    printf '%s\n' "$output" >&2
    exit 1
}
