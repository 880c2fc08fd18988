package quoratetest

import (
	"encoding/json"
	"fmt"
	"strings"

	"component/quorate"
)

// Scripted answers these calls with the Value of their Reply, or with its Err:
//
//	stat PATH                               quorate.FileFacts, or nil for a missing file
//	read PATH                               quorate.Content
//	write PATH, put PATH, copy SOURCE PATH  quorate.FileFacts
//	peer-read KEY PATH                      []byte
//	keyspaces                               []quorate.Keyspace
//	ranges KEYSPACE                         []quorate.Range
//	claim KEY KEY                           quorate.Claimed
//	tunables                                quorate.Args
//	cql STATEMENT, cql-change STATEMENT     quorate.CQLRows, or nil for no rows
//	machines create, machines find KEY      quorate.Machine, or nil if `find` finds none
//	machines stop KEY, machines delete KEY  no value
//	repairs add KEYSPACE                    no value
//	repairs remaining KEYSPACE              quorate.RemainingRanges
//	repairs ring, repairs ring refresh      quorate.RingState
//	backups context                         quorate.BackupContext
//	backups group-rings                     []int
//	backups job-state JOB                   string
//	backups report                          no value
//	remove PATH, release MS                 no value

// Write is the content and the options of a `write`, `put` or `copy`. Only `write` has content.
type Write struct {
	Bytes   []byte
	Options quorate.WriteOptions
}

func (s *Scripted) encode(value any) string {
	s.test.Helper()
	encoded, err := json.Marshal(value)
	if err != nil {
		s.test.Fatal(err)
	}
	return string(encoded)
}

func (s *Scripted) decode(text string, into any) {
	s.test.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		s.test.Fatal(err)
	}
}

func (s *Scripted) value(call string) (string, error) {
	s.test.Helper()
	reply := s.next(call)
	return s.encode(reply.Value), reply.Err
}

func (s *Scripted) write(call string, bytes []byte, options string) (string, error) {
	s.test.Helper()
	write := Write{Bytes: bytes}
	s.decode(options, &write.Options)
	s.Written = append(s.Written, write)
	return s.value(call)
}

// Stat implements [quorate.FilesHost].
func (s *Scripted) Stat(path string) (string, error) { return s.value("stat " + path) }

// Read implements [quorate.FilesHost].
func (s *Scripted) Read(path string, _ uint64) ([]byte, string, error) {
	reply := s.next("read " + path)
	content, ok := reply.Value.(quorate.Content)
	if !ok && reply.Err == nil {
		s.test.Fatalf("`read %s` needs a quorate.Content, got %T", path, reply.Value)
	}
	return content.Bytes, s.encode(content.Facts), reply.Err
}

// WriteAtomic implements [quorate.FilesHost].
func (s *Scripted) WriteAtomic(path string, bytes []byte, options string) (string, error) {
	return s.write("write "+path, bytes, options)
}

// Put implements [quorate.FilesHost].
func (s *Scripted) Put(_, path, options string) (string, error) {
	return s.write("put "+path, nil, options)
}

// Copy implements [quorate.FilesHost].
func (s *Scripted) Copy(source, path, options string) (string, error) {
	return s.write("copy "+source+" "+path, nil, options)
}

// Remove implements [quorate.FilesHost].
func (s *Scripted) Remove(path, _ string) error { return s.next("remove " + path).Err }

// Keyspaces implements [quorate.ReplicasHost].
func (s *Scripted) Keyspaces() (string, error) { return s.value("keyspaces") }

// Ranges implements [quorate.ReplicasHost].
func (s *Scripted) Ranges(keyspace string) (string, error) { return s.value("ranges " + keyspace) }

// Claim implements [quorate.ReplicasHost].
func (s *Scripted) Claim(request string) (string, error) {
	var claim quorate.Claim
	s.decode(request, &claim)
	s.Claims = append(s.Claims, claim)
	return s.value("claim " + strings.Join(claim.Nodes, " "))
}

// Release implements [quorate.ReplicasHost].
func (s *Scripted) Release(restMS int64) error { return s.next(fmt.Sprintf("release %d", restMS)).Err }

// Changed implements [quorate.TunablesHost].
func (s *Scripted) Changed() (string, error) { return s.value("tunables") }

// ReadPeer implements [quorate.PeerFilesHost].
func (s *Scripted) ReadPeer(key, path string, _ uint64) ([]byte, error) {
	reply := s.next("peer-read " + key + " " + path)
	content, ok := reply.Value.([]byte)
	if !ok && reply.Err == nil {
		s.test.Fatalf("`%s` needs a []byte, got %T", reply.Call, reply.Value)
	}
	return content, reply.Err
}

// QueryPeer implements [quorate.PeerScriptHost].
func (s *Scripted) QueryPeer(key string, _ []byte, args []string, options string) (quorate.Finished, error) {
	var read quorate.Options
	s.decode(options, &read)
	words := append([]string{"peer-script", key, "[" + read.Interpreter + "]"}, args...)
	return s.act(strings.Join(words, " "), options)
}

func (s *Scripted) statement(call, options string) (string, error) {
	s.test.Helper()
	var read quorate.CQLOptions
	s.decode(options, &read)
	s.CQLOptions = append(s.CQLOptions, read)
	return s.value(call)
}

// QueryCQL implements [quorate.CQLHost].
func (s *Scripted) QueryCQL(statement, options string) (string, error) {
	return s.statement("cql "+statement, options)
}

// ExecuteCQL implements [quorate.CQLChangeHost].
func (s *Scripted) ExecuteCQL(statement, options string) (string, error) {
	return s.statement("cql-change "+statement, options)
}

// CreateMachine implements [quorate.MachinesHost].
func (s *Scripted) CreateMachine() (string, error) { return s.value("machines create") }

// FindMachine implements [quorate.MachinesHost].
func (s *Scripted) FindMachine(key string) (string, error) { return s.value("machines find " + key) }

// StopMachine implements [quorate.MachinesHost].
func (s *Scripted) StopMachine(key string) error { return s.next("machines stop " + key).Err }

// DeleteMachine implements [quorate.MachinesHost].
func (s *Scripted) DeleteMachine(key string) error { return s.next("machines delete " + key).Err }

// AddRepaired implements [quorate.RepairsHost].
func (s *Scripted) AddRepaired(request string) error {
	var repaired quorate.RepairedRanges
	if err := json.Unmarshal([]byte(request), &repaired); err != nil {
		return err
	}
	s.Repaired = append(s.Repaired, repaired)
	return s.next("repairs add " + repaired.Keyspace).Err
}

// Remaining implements [quorate.RepairsHost].
func (s *Scripted) Remaining(request string) (string, error) {
	var query quorate.RepairQuery
	if err := json.Unmarshal([]byte(request), &query); err != nil {
		return "", err
	}
	return s.value("repairs remaining " + query.Keyspace)
}

// Ring implements [quorate.RepairsHost].
func (s *Scripted) Ring(refresh bool) (string, error) {
	if refresh {
		return s.value("repairs ring refresh")
	}
	return s.value("repairs ring")
}

// BackupContext implements [quorate.BackupsHost].
func (s *Scripted) BackupContext() (string, error) { return s.value("backups context") }

// GroupRings implements [quorate.BackupsHost].
func (s *Scripted) GroupRings(string) (string, error) { return s.value("backups group-rings") }

// JobState implements [quorate.BackupsHost].
func (s *Scripted) JobState(job string) (string, error) { return s.value("backups job-state " + job) }

// ReportBackups implements [quorate.BackupsHost].
func (s *Scripted) ReportBackups(report string) error {
	s.BackupReports = append(s.BackupReports, report)
	return s.next("backups report").Err
}
