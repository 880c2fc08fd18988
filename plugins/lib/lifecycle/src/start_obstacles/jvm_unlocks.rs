//! The JVM options that work only after an unlock option.
use quorate_confedit::jvm;

const UNLOCK_EXPERIMENTAL: &str = "-XX:+UnlockExperimentalVMOptions";
const UNLOCK_DIAGNOSTIC: &str = "-XX:+UnlockDiagnosticVMOptions";
/// Common options that are locked in every Java that Cassandra runs on.
const LOCKED: [(&str, &str); 7] = [
    ("-XX:G1NewSizePercent", UNLOCK_EXPERIMENTAL),
    ("-XX:G1MaxNewSizePercent", UNLOCK_EXPERIMENTAL),
    ("-XX:G1MixedGCLiveThresholdPercent", UNLOCK_EXPERIMENTAL),
    ("-XX:G1OldCSetRegionThresholdPercent", UNLOCK_EXPERIMENTAL),
    ("-XX:DebugNonSafepoints", UNLOCK_DIAGNOSTIC),
    ("-XX:G1SummarizeRSetStatsPeriod", UNLOCK_DIAGNOSTIC),
    ("-XX:GuaranteedSafepointInterval", UNLOCK_DIAGNOSTIC),
];

/// Returns the unlock option that must precede the option, if the option is a well-known one.
pub fn known_unlock(option: &str) -> Option<&'static str> {
    let name = jvm::name(option);
    LOCKED.into_iter().find(|(locked, _)| *locked == name).map(|(_, unlock)| unlock)
}
