/** The version of this SDK. `quorate plugin update-sdk` installs a newer one. */
export const VERSION = '0.2.2';
