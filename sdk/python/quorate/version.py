"""The version of this SDK. `quorate plugin update-sdk` installs a newer one."""

__version__ = "0.2.2"
