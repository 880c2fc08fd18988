// The building blocks: procedures that quorate runs for a command, each with a narrow permission.

/** The absolute paths of a node's Cassandra. One that cannot be determined is undefined. */
export interface CassandraPaths {
  confDir: string;
  /** cassandra.yaml, which may be outside `confDir`. */
  yaml: string;
  /** The directory that holds `bin` and `lib`. */
  home?: string;
  /** system.log. */
  log?: string;
  /** All directories with SSTables. */
  data?: string[];
  commitlog?: string;
  hints?: string;
  savedCaches?: string;
}

/**
 * The value of a key in cassandra.yaml. With `unset`, Cassandra's default applies. A map or a
 * possible secret is `withheld`. `String(value)` formats it for a report.
 */
export type SettingValue =
  | { kind: 'unset' | 'withheld' }
  | { kind: 'text'; text: string }
  | { kind: 'items'; items: string[] };

/** Cassandra's paths and cassandra.yaml on the current node. A key is `name` or `name.child`. */
export interface Settings {
  /** Finds the paths. Cassandra need not run. */
  paths(): CassandraPaths;
  /** Returns one value for each key. */
  read(...keys: string[]): SettingValue[];
  /**
   * Gives each key one line of YAML as its value, or removes it for null. Makes all edits or none,
   * and returns whether the run must now stop and start Cassandra. That start writes the file, and
   * rolls it back if the node fails. The manifest's `settings` must list the keys.
   */
  edit(edits: Record<string, string | null>): boolean;
  /**
   * Saves values that Cassandra already runs with, without a restart: all if Cassandra shows each
   * value, and otherwise none. Returns whether the file has changed. wit/world.wit must import
   * `settings-save`, and the manifest's `savedSettings` must list the keys.
   */
  save(settings: Record<string, string>): boolean;
}

/** The contract's interfaces `settings`, `settings-change` and `settings-save`. */
export interface SettingsHost {
  cassandraPaths(): CassandraPaths;
  readSettings(keys: string[]): SettingValue[];
  editSettings(edits: { key: string; value?: string }[]): boolean;
  saveSettings(settings: { key: string; value: string }[]): boolean;
}

/** Wraps a host. Commands use `node.settings`. */
export function settingsOf(host: SettingsHost): Settings;
