//! Integration tests of `quorate-server`. As unit tests, they would compile the whole server again.
#![allow(clippy::unwrap_used)]

mod handler_tests;
