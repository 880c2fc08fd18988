//go:build wasip1

package quorate

// The canonical ABI of the interfaces `service`, `settings`, `settings-change` and `settings-save`.
// Each has a type of its own, for the reason given in interfaces_component.go.

import (
	"slices"
	"unsafe"
)

//go:wasmimport quorate:plugin/service@0.1.0 check-may-start
func serviceCheckMayStart(result unsafe.Pointer)

//go:wasmimport quorate:plugin/service@0.1.0 stop
func serviceStop(drain bool, result unsafe.Pointer)

//go:wasmimport quorate:plugin/service@0.1.0 start
func serviceStart(result unsafe.Pointer)

//go:wasmimport quorate:plugin/settings@0.1.0 paths
func settingsPaths(result unsafe.Pointer)

//go:wasmimport quorate:plugin/settings@0.1.0 read
func settingsRead(keys, count uint32, result unsafe.Pointer)

//go:wasmimport quorate:plugin/settings-change@0.1.0 edit
func settingsEdit(edits, count uint32, result unsafe.Pointer)

//go:wasmimport quorate:plugin/settings-save@0.1.0 save
func settingsSave(settings, count uint32, result unsafe.Pointer)

func serviceHost(Host) ServiceHost               { return componentService{} }
func settingsHost(Host) SettingsHost             { return componentSettings{} }
func settingsChangeHost(Host) SettingsChangeHost { return componentSettingsChange{} }
func settingsSaveHost(Host) SettingsSaveHost     { return componentSettingsSave{} }

type componentService struct{}

func (componentService) CheckMayStart() error {
	serviceCheckMayStart(beginCall())
	return recordError()
}

func (componentService) StopCassandra(drain bool) error {
	serviceStop(drain, beginCall())
	return recordError()
}

func (componentService) StartCassandra() error {
	serviceStart(beginCall())
	return recordError()
}

type componentSettings struct{}

func (componentSettings) FindPaths() (CassandraPaths, error) {
	settingsPaths(beginCall())
	return recordResult(func(paths fields) CassandraPaths {
		return CassandraPaths{
			ConfDir:     paths.text(),
			YAML:        paths[2:].text(),
			Home:        optional(paths[4:], fields.text),
			Log:         optional(paths[7:], fields.text),
			Data:        optional(paths[10:], fields.texts),
			Commitlog:   optional(paths[13:], fields.text),
			Hints:       optional(paths[16:], fields.text),
			SavedCaches: optional(paths[19:], fields.text),
		}
	})
}

func (componentSettings) ReadSettings(keys []string) ([]SettingValue, error) {
	list := passTexts(keys)
	settingsRead(list[0], list[1], beginCall())
	return recordResult(func(values fields) []SettingValue { return elements(values, 3, settingValue) })
}

func settingValue(variant fields) SettingValue {
	value := SettingValue{Kind: [...]string{"unset", "text", "items", "withheld"}[variant.tag()]}
	switch value.Kind {
	case "text":
		value.Text = variant[1:].text()
	case "items":
		value.Items = variant[1:].texts()
	}
	return value
}

type componentSettingsChange struct{}

func (componentSettingsChange) EditSettings(edits []SettingEdit) (bool, error) {
	list := passList(edits, func(edit SettingEdit) []uint32 {
		hasValue := uint32(1)
		if edit.Remove {
			hasValue = 0
		}
		return slices.Concat(passText(edit.Key), []uint32{hasValue}, passText(edit.Value))
	})
	settingsEdit(list[0], list[1], beginCall())
	return recordResult(func(hasChanged fields) bool { return hasChanged.tag() != 0 })
}

type componentSettingsSave struct{}

func (componentSettingsSave) SaveSettings(settings []RunningSetting) (bool, error) {
	list := passList(settings, func(setting RunningSetting) []uint32 {
		return append(passText(setting.Key), passText(setting.Value)...)
	})
	settingsSave(list[0], list[1], beginCall())
	return recordResult(func(hasChanged fields) bool { return hasChanged.tag() != 0 })
}
