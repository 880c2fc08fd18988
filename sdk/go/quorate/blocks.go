package quorate

// The building blocks: procedures that quorate runs for a command, each with a narrow permission.

import "strings"

// ServiceHost is the contract's interface `service`.
type ServiceHost interface {
	CheckMayStart() error
	StopCassandra(drain bool) error
	StartCassandra() error
}

// SettingsHost is the contract's interface `settings`.
type SettingsHost interface {
	FindPaths() (CassandraPaths, error)
	ReadSettings(keys []string) ([]SettingValue, error)
}

// SettingsChangeHost is the contract's interface `settings-change`.
type SettingsChangeHost interface {
	EditSettings(edits []SettingEdit) (bool, error)
}

// SettingsSaveHost is the contract's interface `settings-save`.
type SettingsSaveHost interface {
	SaveSettings(settings []RunningSetting) (bool, error)
}

// CassandraPaths are the absolute paths of a node's Cassandra. One that cannot be determined is empty.
type CassandraPaths struct {
	ConfDir     string
	YAML        string   // cassandra.yaml, which may be outside ConfDir
	Home        string   // the directory that holds `bin` and `lib`
	Log         string   // system.log
	Data        []string // all directories with SSTables
	Commitlog   string
	Hints       string
	SavedCaches string
}

// SettingValue is the value of a key in cassandra.yaml.
type SettingValue struct {
	// `text`, `items`, `unset` (Cassandra's default applies) or `withheld` (a map or a possible secret).
	Kind  string
	Text  string
	Items []string
}

// String formats the value for a report.
func (v SettingValue) String() string {
	switch v.Kind {
	case "text":
		return v.Text
	case "items":
		return "[" + strings.Join(v.Items, ", ") + "]"
	}
	return "(" + v.Kind + ")"
}

// SettingEdit sets or removes one key of cassandra.yaml.
type SettingEdit struct {
	Key    string // `name` or `name.child`
	Value  string // one line of YAML, such as `64` or `[a, b]`
	Remove bool   // removes the key instead
}

// RunningSetting is a value that Cassandra should be running with.
type RunningSetting struct {
	Key   string // `name` or `name.child`
	Value string // such as `64MiB/s`
}

// CheckMayStart refuses a node that is down while it joins, or is being removed or replaced. A stop
// and a start check this too; call it first if the command changes something before them.
func CheckMayStart(node *Node) error { return serviceHost(node.host).CheckMayStart() }

// StopCassandra checks the service, drains the node if it is up, stops Cassandra, and verifies the
// stop. wit/world.wit must import `service`, and the stage needs the impact `down`.
func StopCassandra(node *Node) error { return serviceHost(node.host).StopCassandra(true) }

// StopCassandraWithoutDrain is StopCassandra for a node that cannot be drained.
func StopCassandraWithoutDrain(node *Node) error { return serviceHost(node.host).StopCassandra(false) }

// StartCassandra starts Cassandra. Call Node.WaitHealthy afterwards.
func StartCassandra(node *Node) error { return serviceHost(node.host).StartCassandra() }

// FindPaths finds the paths. Cassandra need not run. wit/world.wit must import `settings`.
func FindPaths(node *Node) (CassandraPaths, error) { return settingsHost(node.host).FindPaths() }

// ReadSettings returns one value for each key. wit/world.wit must import `settings`.
func ReadSettings(node *Node, keys ...string) ([]SettingValue, error) {
	if err := checkWords(keys); err != nil {
		return nil, err
	}
	return settingsHost(node.host).ReadSettings(keys)
}

// EditSettings makes all edits or none, and returns whether the run must now stop and start
// Cassandra. That start writes the file, and rolls it back if the node fails. wit/world.wit must
// import `settings-change` and `service`, and the manifest's Settings must list the keys.
func EditSettings(node *Node, edits ...SettingEdit) (bool, error) {
	for _, edit := range edits {
		if err := checkWords([]string{edit.Key, edit.Value}); err != nil {
			return false, err
		}
		if edit.Remove != (edit.Value == "") {
			return false, &Failure{Code: "invalid", Message: "the edit of " + edit.Key + " needs either Value or Remove"}
		}
	}
	return settingsChangeHost(node.host).EditSettings(edits)
}

// SaveSettings saves values that Cassandra already runs with, without a restart: all if Cassandra
// shows each value, and otherwise none. It returns whether the file has changed. wit/world.wit must
// import `settings-save`, and the manifest's SavedSettings must list the keys.
func SaveSettings(node *Node, settings ...RunningSetting) (bool, error) {
	for _, setting := range settings {
		if err := checkWords([]string{setting.Key, setting.Value}); err != nil {
			return false, err
		}
	}
	return settingsSaveHost(node.host).SaveSettings(settings)
}
