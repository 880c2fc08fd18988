package quoratetest

import (
	"strings"

	"component/quorate"
)

// Scripted answers each building block as one call, with the Value of its Reply, or with its Err:
//
//	service check-may-start, service start  no value; Finished can make it fail
//	service stop, service stop no-drain     the same
//	settings paths                          quorate.CassandraPaths
//	settings read KEY KEY                   []quorate.SettingValue
//	settings-change edit KEY=VALUE REMOVED  bool
//	settings-save save KEY=VALUE KEY=VALUE  bool

func typedReply[T any](host *Scripted, call string) (T, error) {
	host.test.Helper()
	reply := host.next(call)
	value, ok := reply.Value.(T)
	if !ok && reply.Err == nil {
		host.test.Fatalf("`%s` needs a %T, got %T", call, value, reply.Value)
	}
	return value, reply.Err
}

func (s *Scripted) service(call string) error {
	reply := s.next(call)
	if !reply.Finished.Succeeded() {
		return &quorate.Failure{Code: "exit", Message: call + ": " + reply.Finished.String()}
	}
	return reply.Err
}

// CheckMayStart implements [quorate.ServiceHost].
func (s *Scripted) CheckMayStart() error { return s.service("service check-may-start") }

// StopCassandra implements [quorate.ServiceHost].
func (s *Scripted) StopCassandra(drain bool) error {
	if drain {
		return s.service("service stop")
	}
	return s.service("service stop no-drain")
}

// StartCassandra implements [quorate.ServiceHost].
func (s *Scripted) StartCassandra() error { return s.service("service start") }

// FindPaths implements [quorate.SettingsHost].
func (s *Scripted) FindPaths() (quorate.CassandraPaths, error) {
	return typedReply[quorate.CassandraPaths](s, "settings paths")
}

// ReadSettings implements [quorate.SettingsHost].
func (s *Scripted) ReadSettings(keys []string) ([]quorate.SettingValue, error) {
	return typedReply[[]quorate.SettingValue](s, "settings read "+strings.Join(keys, " "))
}

// EditSettings implements [quorate.SettingsChangeHost].
func (s *Scripted) EditSettings(edits []quorate.SettingEdit) (bool, error) {
	call := "settings-change edit"
	for _, edit := range edits {
		call += " " + edit.Key
		if !edit.Remove {
			call += "=" + edit.Value
		}
	}
	return typedReply[bool](s, call)
}

// SaveSettings implements [quorate.SettingsSaveHost].
func (s *Scripted) SaveSettings(settings []quorate.RunningSetting) (bool, error) {
	call := "settings-save save"
	for _, setting := range settings {
		call += " " + setting.Key + "=" + setting.Value
	}
	return typedReply[bool](s, call)
}
