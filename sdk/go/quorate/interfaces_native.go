//go:build !wasip1

package quorate

// In a unit test, the node's host also serves the optional interfaces.

func filesHost(host Host) FilesHost       { return host.(FilesHost) }
func replicasHost(host Host) ReplicasHost { return host.(ReplicasHost) }
func tunablesHost(host Host) TunablesHost { return host.(TunablesHost) }

func peerFilesHost(host Host) PeerFilesHost   { return host.(PeerFilesHost) }
func peerScriptHost(host Host) PeerScriptHost { return host.(PeerScriptHost) }

func cqlHost(host Host) CQLHost             { return host.(CQLHost) }
func cqlChangeHost(host Host) CQLChangeHost { return host.(CQLChangeHost) }
func jmxHost(host Host) JMXHost             { return host.(JMXHost) }
func jmxChangeHost(host Host) JMXChangeHost { return host.(JMXChangeHost) }
func jmxWriteHost(host Host) JMXWriteHost   { return host.(JMXWriteHost) }
func machinesHost(host Host) MachinesHost   { return host.(MachinesHost) }
func repairsHost(host Host) RepairsHost     { return host.(RepairsHost) }
func backupsHost(host Host) BackupsHost     { return host.(BackupsHost) }

func serviceHost(host Host) ServiceHost               { return host.(ServiceHost) }
func settingsHost(host Host) SettingsHost             { return host.(SettingsHost) }
func settingsChangeHost(host Host) SettingsChangeHost { return host.(SettingsChangeHost) }
func settingsSaveHost(host Host) SettingsSaveHost     { return host.(SettingsSaveHost) }
func resultsHost(host Host) ResultsHost               { return host.(ResultsHost) }
