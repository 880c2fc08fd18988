#!/bin/sh
# Makes the component plugin.wasm. Needs Node.js 26 or newer with npm.
set -eu
cd "$(dirname "$0")"
[ -d node_modules ] || {
    echo "installing componentize-js into node_modules (first build only)" >&2
    npm install --silent
}
npm run --silent build
