#!/bin/sh
# Makes the component plugin.wasm. Needs Rust 1.100 or newer and its target wasm32-wasip2
# (`rustup target add wasm32-wasip2`).
set -eu
cd "$(dirname "$0")"
command -v cargo >/dev/null || { echo "Rust is not installed: see https://rustup.rs" >&2; exit 1; }
# Every project's crate is named `plugin`. In a shared target directory, cargo would take the build
# of another project for this one's.
cargo build --release --target wasm32-wasip2 --target-dir target
cp target/wasm32-wasip2/release/plugin.wasm plugin.wasm
