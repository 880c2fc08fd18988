"""Tests of the packages, and of the install from git."""
