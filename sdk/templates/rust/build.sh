#!/bin/sh
# Makes the component plugin.wasm. Needs Rust 1.95 or newer and its target wasm32-wasip2
# (`rustup target add wasm32-wasip2`).
set -eu
cd "$(dirname "$0")"
command -v cargo >/dev/null || { echo "Rust is not installed: see https://rustup.rs" >&2; exit 1; }
cargo build --release --target wasm32-wasip2
cp "${CARGO_TARGET_DIR:-target}/wasm32-wasip2/release/plugin.wasm" plugin.wasm
