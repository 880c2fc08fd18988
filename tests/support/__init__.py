"""The code that the Python suites share. It needs only the standard library."""
