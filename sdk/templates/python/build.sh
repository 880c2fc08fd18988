#!/bin/sh
# Makes the component plugin.wasm. Needs Python 3.14 or newer; what is installed stays in .build.
set -eu
cd "$(dirname "$0")"
[ -x .build/bin/componentize-py ] || {
    echo "installing componentize-py into .build (first build only)" >&2
    python3 -m venv .build
    .build/bin/pip install --quiet componentize-py==0.26.0
}
# Modules are taken from here and from .build: what else this machine's Python has stays out.
export VIRTUAL_ENV="$PWD/.build"
unset PYTHONPATH RUST_BACKTRACE RUST_LIB_BACKTRACE
said=$(.build/bin/componentize-py --quiet --wit-path wit --world plugin \
    componentize quorate.component --output plugin.wasm 2>&1) || {
    # The mistake stands below `Caused by:`, and above it where the tool was.
    mistake=$(printf '%s\n' "$said" | sed -n '/^Caused by:/,$s/^    \(ImportError: \)\{0,1\}//p')
    printf '%s\n' "${mistake:-$said}" >&2
    exit 1
}
