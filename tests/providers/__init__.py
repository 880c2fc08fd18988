"""Tests of the provider ec2 against moto, and of nova against a stand-in. Both listen on loopback."""
