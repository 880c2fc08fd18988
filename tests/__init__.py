"""The Python suites. README.md says how to run them."""
