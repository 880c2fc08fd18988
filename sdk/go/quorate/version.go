package quorate

// Version is the version of this SDK. `quorate plugin update-sdk` installs a newer one.
const Version = "0.2.2"
