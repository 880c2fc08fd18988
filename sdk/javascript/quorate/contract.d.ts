// Code generated from contract.schema.json. DO NOT EDIT.
// The JSON documents of the plugin contract, as the SDK passes them: in camel case, and without null.

/** The `options` document of `nodetool`, `shell` and `script`. */
export type ActionOptions = {
  /** Variables that are added to the action's environment. */
  env?: Record<string, string>;
  /**
   * Hides the output from the operator, and leaves it out of the job's outputs. The journal
   * keeps the part that the component receives.
   */
  internal?: boolean;
  /** The program that runs a script, overriding its first line. Only scripts take one. */
  interpreter?: string;
  /** The policy for an action whose result is lost. */
  onLost?: OnLost;
  /** Variables that get the value of a secret argument, each given as the argument's handle. */
  secretEnv?: Record<string, string>;
  /** The handle of a secret argument whose value becomes the first line of standard input. */
  secretStdin?: string;
  /** The action's time limit in milliseconds. */
  timeoutMs?: number;
};

/** The policy after a node has failed in a stage. */
export type AfterFailure =
  /** No later stage begins until the node has run again or the operator has skipped it. */
  | 'stop'
  /**
   * The job continues without the node, and ends as failed. If the stage has an impact,
   * `--max-failures` still applies.
   */
  | 'go-on';

/** One argument of a command. */
export type Argument = {
  /** The argument's name: `--NAME` on the command line, and the key in `RunContext.arguments`. */
  name: string;
  /** The type of the value. */
  kind: ArgumentKind;
  /** One line for `--help`. */
  help: string;
  /**
   * The only values that a text takes; empty for any. On a server they need no
   * `--allow-shell`.
   */
  choices?: string[];
  /** The names of arguments that cannot be combined with this one. */
  conflicts?: string[];
  /** The value that applies if the argument is not given. */
  default?: string;
  /** The values of a single text with which the command has the role `drill`. */
  drillValues?: string[];
  /** A heading below which `--help` only names the flag, to keep the page short. */
  heading?: string;
  /** Help, completion and forms leave the argument out. It still works. */
  hidden?: boolean;
  /** The values of a single text with which the command has the role `irreversible`. */
  irreversibleValues?: string[];
  /** Giving it overrides a safety check. On a server, that needs an admin or a second operator. */
  needsApproval?: boolean;
  /**
   * The value, a `file` or a `text`, lists hosts that are to join the cluster, one on each
   * line: `ADDRESS [dc=NAME] [rack=NAME] [ssh=DESTINATION]`. The host makes them targets of
   * the job.
   */
  newHosts?: boolean;
  /** A single text that is typed without `--NAME`. A command has at most one. */
  positional?: boolean;
  /**
   * The value is a command line, whose first word `shell` may run besides the manifest's
   * `programs`. A default has to begin with one of those.
   */
  program?: boolean;
  /**
   * The values of a single text with which the command changes nothing, such as `list`. Needs
   * the grant `skip-confirmation`.
   */
  readingValues?: string[];
  /** The argument may be given more than once, and its value is a list. */
  repeated?: boolean;
  /** The argument must be given. */
  required?: boolean;
  /** The argument's meanings to the host. */
  roles?: ArgumentRole[];
  /** The default in the jobs of a server's schedule; `true` for a flag. */
  scheduledDefault?: string;
  /** The value never appears in a log, a journal, an event or an error. */
  secret?: boolean;
  /**
   * The flag that help and printed command lines show instead of the name, without dashes.
   * `--NAME` still works, and the name stays the key of the value.
   */
  shownAs?: string;
  /** The argument has no `--NAME`, and takes all words after `--`. */
  trailing?: boolean;
  /** `quorate set JOB NAME=VALUE` may change the value. The host calls `plan` to validate it. */
  tunable?: boolean;
  /** The placeholder for the value in `--help`, such as `DIR`. */
  valueName?: string;
};

/** The type of an argument. */
export type ArgumentKind =
  /** Any text. */
  | 'text'
  /** A whole number. */
  | 'integer'
  /** A switch. The value is `true` if it is given. */
  | 'flag'
  /** A duration such as `90s` or `10m`. The value is in milliseconds. */
  | 'duration'
  /** A file on the operator's machine. The host reads it, and the value is its text. */
  | 'file'
  /**
   * A file on the operator's machine that `files.put` may send to nodes; the value is an
   * `Upload`.
   */
  | 'upload';

/** The meaning of an argument to the host. */
export type ArgumentRole =
  /** The command line that stops and starts Cassandra. It gets the cluster's saved `service`. */
  | 'service'
  /** The directory of `cassandra.yaml`. It gets the cluster's saved `conf-dir`. */
  | 'conf-dir'
  /** The place of backups. It gets the cluster's saved `store`. */
  | 'store'
  /**
   * A name, and never a program or a path. On a server, a plain word or an address then needs
   * no `--allow-shell`. Needs the grant `operator-arguments`.
   */
  | 'identifier'
  /** `KEYSPACE=NUMBER`, treated like an identifier. */
  | 'replication-factor'
  /** `COUNT [dc=NAME] [zones=A,B]` for the provider, treated like an identifier. */
  | 'new-machines'
  /** The keyspaces to work on. This also narrows the scope. */
  | 'keyspaces'
  /** With it, the command leaves out some data, so a backup is not complete. */
  | 'narrows-scope'
  /** Its values are tables that a repair leaves out, each as `TABLE` or `KEYSPACE.TABLE`. */
  | 'excluded-tables'
  /** With it, the command changes nothing. Needs the grant `skip-confirmation`. */
  | 'only-reads'
  /** A cluster cannot save a value for it. */
  | 'never-saved'
  /** The flag that `--output json` sets in a command with `report`. */
  | 'json-output'
  /**
   * The keyspaces that the plan may list in `accept-loss`. Like the next four, it needs the
   * grant `exception-flags`, and an approval on a server.
   */
  | 'accept-loss'
  /** The keyspaces that the plan may list in `accept-fewer-replicas`. */
  | 'accept-fewer-replicas'
  /** The node that the plan may assassinate. */
  | 'accept-data-loss'
  /** The nodes that the plan may list in `also-dead`. */
  | 'also-dead'
  /** The flag with which the plan may set `allow-rack-change`. */
  | 'allow-rack-change'
  /** The node to replace. Self-healing fills it in. */
  | 'dead-node'
  /** One line of `new-hosts`. Self-healing and a cluster's description fill it in. */
  | 'new-host'
  /** It chooses the seeds. If a cluster saves it, self-healing wants no seed in every rack. */
  | 'chooses-seeds'
  /** The name under which a new cluster is saved. */
  | 'saved-name'
  /** Cassandra's `cluster_name`, for a job that has no ring to read it from. */
  | 'cluster-name'
  /** `KEY=VALUE` for the `cassandra.yaml` of a new cluster. Its description fills it in. */
  | 'settings'
  /** The superuser of a new cluster, which becomes its saved CQL login. */
  | 'admin'
  /** The password of that superuser. The host makes one if none is given. */
  | 'admin-password'
  /** The flag with which a new cluster has no logins, so the host makes no password. */
  | 'no-auth'
  /** The name of the cluster to delete, as the operator typed it. It is never saved. */
  | 'confirmation'
  /** The flag with which a deletion removes the data for good. */
  | 'purges-data'
  /** With this flag, a terminal asks before an irreversible stage, and then continues the job. */
  | 'asks-to-continue'
  /** The flag with which the command deletes machines. */
  | 'deletes-machines'
  /**
   * The reason in a maintenance mark, and never a program or a path. On a server, any text
   * then needs no `--allow-shell`. Needs the grant `operator-arguments`.
   */
  | 'maintenance-reason'
  /** The duration after which a maintenance is overdue. Needs the grant `begin-maintenance`. */
  | 'maintenance-time'
  /**
   * The secret key of the store. With the cluster's saved `store`, it gets the saved
   * `encrypt-key-from`. Needs the permission `remote-secrets`.
   */
  | 'store-key'
  /**
   * A text that names a new place for the command's result. With it, the command's role
   * `irreversible` does not apply, and the stages alone decide the job's effect.
   */
  | 'makes-copy'
  /**
   * The `cluster_name` of the cluster whose backup a new cluster gets. On a server, a request
   * names a cluster in its token's scope, and the server fills in its `cluster_name`.
   */
  | 'source-cluster'
  /**
   * The value that the command gives its attributes through `jmx-write`. The same command with
   * their old value undoes the job, so `show` prints that line.
   */
  | 'attribute-value';

/** The new state of a backup. */
export type BackupChange =
  /** A file is missing or damaged. */
  | 'damaged'
  /** The damage that was known before this job is gone. */
  | 'intact'
  /** The backup was deleted. */
  | 'removed'
  /**
   * This job reads all of the backup. That counts once its last stage is done on all its
   * nodes.
   */
  | 'verified';

/** The answer of `backups.context`. */
export type BackupContext = {
  /**
   * The last drills of the job's store that have passed or found damage, oldest first. The
   * store may not know of that damage yet.
   */
  drills?: DrillResult[];
  /**
   * A server runs the job. The command should then remove a ring's last complete backup only
   * if an argument with `needs-approval` allows that.
   */
  hasApprovals?: boolean;
  /** The `node` of the last drill that passed, so that the next can take another. */
  lastDrilled?: string;
  /** The `replication` map of each keyspace that is not local to a node, as in CQL. */
  replication?: Record<string, Record<string, string>>;
  /** The job's ring, without an id. */
  ring?: RingRecord;
};

/** A fact for the history of a cluster. */
export type BackupReport =
  /** This job makes a backup. It counts once the job is done on all nodes of the ring. */
  | {
    event: 'made';
    /** `false` if the backup lacks keyspaces, tables or nodes, and so never counts. */
    complete: boolean;
  }
  /** Tables get old data, so the repairs that began before this report no longer count. */
  | {
    event: 'restored';
    /** Each is `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables. */
    tables?: string[];
  }
  /**
   * This job, which has the role `drill`, begins to restore a node's part of a backup. The
   * drill has passed once the job is done.
   */
  | {
    event: 'drill';
    /** The name of the backup. */
    tag: string;
    /** The address of the node whose part it is. */
    node: string;
    /**
     * The `created-ms` of the job that made the backup. With it, a pass does not end the alarm
     * for a newer backup.
     */
    backup?: number;
  }
  /** The state of earlier backups has changed. */
  | {
    event: 'changed';
    /** The `created-ms` of the jobs that made the backups. */
    backups: number[];
    /** The new state. */
    to: BackupChange;
    /** The ring of the backups; `None` for the job's ring. */
    ring?: RingRecord;
  }
  /**
   * The job's store has these backups now. The dashboard reads this report from a dry run, and
   * the history ignores it.
   */
  | {
    event: 'listed';
    /** The backups, in any order. Several reports add up. */
    backups: ListedBackup[];
  };

/** The kinds of `RingChange`. */
export type ChangeKind =
  /** The run's node, a new host, bootstraps. */
  | 'join'
  /**
   * The run's node takes the tokens of `dead`. It is a new host, or `dead` itself for the same
   * address. Without `dead`, the run stops its own node and streams all of its data again.
   */
  | 'replace'
  /** The run's node is decommissioned. */
  | 'leave'
  /** The run's node coordinates the removal of `dead`, whose ranges other replicas stream. */
  | 'remove'
  /**
   * The run's node removes an endpoint from gossip, and nothing is streamed. `dead` is absent
   * if the endpoint is not in the ring.
   */
  | 'assassinate'
  /**
   * The run stops its node for good, and the next change replaces it. The quorum check
   * applies. The run is done when all observers show the node as down.
   */
  | 'stop';

/** A request for the exclusive use of nodes. A run gets all of them or none. */
export type Claim = {
  /** The keys of the nodes. */
  nodes: string[];
  /**
   * The limits of gauges that each node should meet, in the syntax of `--gate`: `no-repair`,
   * `pending-compactions<21`.
   */
  gates?: string[];
  /** The maximum wait for the gates after the run has got the nodes, in milliseconds. */
  patienceMs?: number;
};

/**
 * A granted claim. The run holds the nodes even if some are down or miss a gate, and the
 * command decides how to proceed.
 */
export type Claimed = {
  /**
   * The keys of the claimed nodes that the current node does not show as `UN`. If there are
   * any, the host has not waited for the gates.
   */
  down?: string[];
  /**
   * The gates that still did not hold after `patience_ms`. The host does not wait for such a
   * gate again until its value rises or it has held once. The host always waits for a running
   * repair.
   */
  unmet?: Unmet[];
};

/** A change of a whole cluster, before or after which there is no ring. */
export type ClusterChange =
  /** The job begins with new hosts alone. The argument with the role `saved-name` names it. */
  | 'create'
  /** The job stops every node. The operator has to give the cluster's name. */
  | 'delete';

/** A command's part of the help pages and of usage errors. */
export type CommandHelp = {
  /** Example calls, each without `quorate` and the command's name: `-c prod --canary`. */
  examples?: string[];
  /**
   * The fields of the dashboard's form, in order. If there are any, the other optional
   * arguments are folded away.
   */
  form?: FormField[];
  /** The group in `quorate --help`. Without one, the command is listed with the user's own. */
  group?: HelpGroup;
  /** Hints for common mistakes in the command line. */
  hints?: UsageHint[];
  /** The buttons and lists of the dashboard that this command serves. */
  offers?: Offer[];
  /** The place in the group, lowest first. Commands without one come last. */
  position?: number;
  /** The help shows `--impact`, because only the operator knows the command's effect. */
  showsImpact?: boolean;
  /** Unknown command names for which the host suggests this command. */
  suggestFor?: string[];
};

/** A fact about a whole command. */
export type CommandRole =
  /** It reboots its nodes' machines, so the host refuses the machine that it runs on. */
  | 'reboots-machine'
  /**
   * It leaves its nodes down. The host marks each as in maintenance before its run, and
   * verifies that the other nodes see it down. Needs the grant `begin-maintenance`.
   */
  | 'begins-maintenance'
  /**
   * It may start a node that is in maintenance. The host removes the mark after a run
   * succeeds. Needs the grant `end-maintenance`.
   */
  | 'ends-maintenance'
  /**
   * It backs up its targets, so its schedules set the deadline of the backup alarm. Needs the
   * grant `report-backups`.
   */
  | 'backup'
  /** It changes nothing, so the shell asks no question. Needs the grant `skip-confirmation`. */
  | 'only-reads'
  /**
   * Its work cannot be undone, unless an argument says that it only reads. A protected cluster
   * asks for consent. Unlike a stage's `no-way-back`, this does not stop the job.
   */
  | 'irreversible'
  /**
   * It tests a restore on its new hosts, which are its only targets and never join the ring.
   * Its schedules set the deadline of the drill alarm. Needs the grant `report-backups`.
   */
  | 'drill'
  /**
   * It repairs tables, so a server warns if its schedules are too far apart for their
   * `gc_grace_seconds`.
   */
  | 'repair'
  /** It judges the health of its nodes and changes nothing, so `--gate` can name it. */
  | 'health-check'
  /**
   * A stage with `risks-data` gives its only node other data, so the host starts that node
   * although a data directory is empty.
   */
  | 'replaces-data'
  /**
   * It writes the files for the next start and judges them itself, so the host does not refuse
   * a stop for a fault in the present ones.
   */
  | 'changes-configuration';

/** A condition of the current node that `cluster.wait` can wait for. */
export type Condition =
  /** Every gate of the node holds in one observation round. */
  | {
    condition: 'healthy';
  }
  /** Another node shows the node in this state. */
  | {
    condition: 'state';
    /** Two letters: `UN`. */
    is: string;
  }
  /** Another node's `status` doesn't list the node. */
  | {
    condition: 'left';
  }
  /** `nodetool netstats` shows this mode on the node. */
  | {
    condition: 'mode';
    /** `NORMAL`, `DRAINED`, `LEAVING`, … */
    is: string;
  }
  /** The node's Cassandra answers with this release. */
  | {
    condition: 'version';
    /** The release: `5.0.4`. */
    is: string;
  }
  /** The node shows one schema version for each release. */
  | {
    condition: 'schema-agreed';
  }
  /** Nothing is streamed to the node or from it. */
  | {
    condition: 'no-streams';
  }
  /** No repair runs on the node. */
  | {
    condition: 'no-repair';
  }
  /** The node has few pending compactions. */
  | {
    condition: 'pending-compactions';
    /** The number of pending compactions must be less than this. */
    below: number;
  }
  /** The node's shell answers, but Cassandra does not. */
  | {
    condition: 'stopped';
  }
  /**
   * Nothing shows that the job's `--service` would fail to stop or start Cassandra on the
   * node. If it is certain to fail, the wait fails at once with the code `service`.
   */
  | {
    condition: 'service-controllable';
  }
  /** The node's shell answers. */
  | {
    condition: 'reachable';
  }
  /** The node's machine has rebooted. */
  | {
    condition: 'boot-changed';
    /** The `boot` that `refresh` returned before the reboot. */
    from: string;
  };

/** A role to log in as. */
export type CqlLogin = {
  /** The role's name. */
  user: string;
  /** The handle of its password. */
  password: string;
};

/** Where and how a statement runs. */
export type CqlOptions = {
  /** The consistency level. If absent, `LOCAL_QUORUM`. */
  consistency?: string;
  /** Replaces the job's CQL login. */
  login?: CqlLogin;
  /** Connects to 127.0.0.1 on the node, through an SSH tunnel. */
  loopback?: boolean;
  /** The key of the coordinator; for a change, that of a target. If absent, the current node. */
  node?: string;
  /** The time limit in milliseconds. If absent, one minute. */
  timeoutMs?: number;
};

/** The result of a statement. */
export type CqlRows = {
  /** The names of the columns. */
  columns?: string[];
  /** Each row's values, in the order of the columns. */
  rows?: unknown[][];
  /** Cassandra's warnings. */
  warnings?: string[];
};

/**
 * The data that each run of a stage sends or fetches. A plan shows its size and the expected
 * time.
 */
export type DataTransfer = {
  /** The limit that the command keeps on each node, if it has one. */
  bytesPerSecond?: number;
};

/** A drill that has passed, or has found damage. */
export type DrillResult = {
  /** The time of the result, in milliseconds since 1970. */
  at?: number;
  /** The `created-ms` of the backups that it has reported as damaged. Empty if it has passed. */
  damaged?: number[];
  /** The `node` of its report, if it has made one. */
  node?: string;
  /** The `tag` of its report, if it has made one. */
  tag?: string;
};

/** The member `extra` of an error. */
export type ErrorExtra = {
  /** The name of the command's argument that is at fault. */
  argument?: string;
  /** The gate at which a `wait` timed out, such as `hints`; or `starting`, with `nodetool`. */
  gate?: string;
  /** The step that helps after a command's failure. */
  remedy?: Remedy;
  /** The end of the action's standard error at the time of the error. */
  stderr?: string;
  /** The end of the action's standard output at the time of the error. */
  stdout?: string;
  /** The time in milliseconds after which the host gave up. Set with the code `timed-out`. */
  timeoutMs?: number;
  /** The value at fault, if that argument is repeated. Of `KEY=VALUE`, the key is enough. */
  value?: string;
};

/** The kind of the values of a field. */
export type FieldContent =
  /** The address of a node. */
  | 'node'
  /** The name of a data center. */
  | 'data-center'
  /** The name of a rack. */
  | 'rack'
  /** The name of a keyspace. */
  | 'keyspace'
  /** `KEYSPACE.TABLE`, or also a keyspace if the value name is `KS[.TABLE]`. */
  | 'table'
  /** The tag of a backup in the cluster's store. */
  | 'backup'
  /** The share of the time in which a repair works, up to 1. */
  | 'intensity';

/** The metadata of a file or directory. */
export type FileFacts = {
  /** The path with symbolic links resolved. */
  path: string;
  /** The size in bytes. */
  size: number;
  /** Permission bits in octal: `644`. */
  mode: string;
  /** The last change, in milliseconds since 1970 by the node's clock. */
  modifiedMs: number;
  /** Whether the account that actions run as could replace the file and keep its owner. */
  replaceable: boolean;
  /** SHA-256 of a regular file, in lower-case hexadecimal; a directory has none. */
  sha256?: string;
};

/** The `extra` member of a finished action. It has no members yet. */
export type FinishedExtra = Record<string, unknown>;

/** The field of one argument in a command's form. */
export type FormField = {
  /** The name of the argument. */
  argument: string;
  /** A few words that name the field. */
  label: string;
  /** The kind of its values. If absent, the argument's roles and its value name decide. */
  content?: FieldContent;
  /** The values of its menu. Unlike `choices`, they do not limit the argument. */
  menu?: string[];
  /** The field is folded away, like the arguments without a field. */
  rare?: boolean;
  /** The field is shown only if one of these holds. Each is `ARGUMENT=VALUE`. */
  when?: string[];
};

/** Nodes that the strategy allows to be out together. */
export type Group = {
  /** The ids of waiting nodes, in order of preference. */
  nodes: number[];
  /**
   * The maximum number of this group's nodes that are out at the same time; at least 1. If
   * absent, as many as the guard admits.
   */
  maxOut?: number;
  /** The job stops after this group, and `continue` resumes with the next. */
  pauseAfter?: boolean;
};

/** The context of a command that runs as a health check of another job. */
export type HealthCheckContext = {
  /**
   * The value that this node's run set in the first stage, before that job began its work.
   * Absent in that first check, and for a node that it did not cover.
   */
  baseline?: unknown;
  /**
   * The baseline of another node, for one that the first check did not cover, such as a new
   * one.
   */
  peerBaseline?: unknown;
};

/** A group of commands in `quorate --help`. */
export type HelpGroup =
  /** Set up and check. */
  | 'check'
  /** Change nodes. */
  | 'nodes'
  /** Repair, back up and maintain data. */
  | 'data'
  /** Maintain SSTables and snapshots. */
  | 'sstables'
  /** Create, change and delete clusters. */
  | 'clusters'
  /** Find faults, and measure. */
  | 'measure';

/**
 * A command's effect on its node, which decides how the node is guarded. The variants are
 * ordered from the least effect to the greatest.
 */
export type Impact =
  /** The node serves as before. The strategy alone decides when it runs. */
  | 'none'
  /** The node serves more slowly. It is guarded as for `down`. */
  | 'load'
  /** The node stops serving for a while. */
  | 'down';

/** An operation of one of Cassandra's MBeans. */
export type JmxOperation =
  /** Fails the repairs that the node coordinates, and forgets those in which it takes part. */
  | {
    operation: 'terminate-repairs';
  }
  /** Returns the number of repairs that the node coordinates or takes part in. It only reads. */
  | {
    operation: 'count-repairs';
  }
  /** Does what `nodetool import` does. Returns the directories that have failed. */
  | {
    operation: 'import-sstables';
    /** The keyspace's name, without quotes. */
    keyspace: string;
    /** The table's name, without quotes. */
    table: string;
    /** The absolute path from which Cassandra moves the SSTables. */
    directory: string;
    /** Refuses SSTables with tokens that the node does not own. */
    verifyTokens: boolean;
  }
  /** Does what `nodetool refresh` does. */
  | {
    operation: 'load-new-sstables';
    /** The keyspace's name, without quotes. */
    keyspace: string;
    /** The table's name, without quotes. */
    table: string;
  }
  /** Streams SSTables to the nodes that own their rows. */
  | {
    operation: 'bulk-load';
    /** An absolute path that ends in `KEYSPACE/TABLE`. */
    directory: string;
  };

/** The node and the time limit of a call over JMX. */
export type JmxOptions = {
  /** The key of the node. If absent, the current node. */
  node?: string;
  /** The time limit in milliseconds. If absent, a read has one minute, and a change 30 days. */
  timeoutMs?: number;
};

/** The state of another job, which shows whether that job may still need its snapshots. */
export type JobState =
  /** The job runs, or can be continued. */
  | 'open'
  /** The job is done or cancelled. If it was interrupted, its last commands may still run. */
  | 'closed'
  /** quorate has no such job on this cluster. */
  | 'unknown';

/** A keyspace whose replicas can be computed from the ring. */
export type Keyspace = {
  /** The name, without quotes. */
  name: string;
  /** The number of replicas of each range, over all data centers. */
  replicas: number;
};

/** A backup in a store. */
export type ListedBackup = {
  /** Its size on all nodes, if that is known. */
  bytes?: number;
  /** The `created-ms` of the job that made it; 0 if that is unknown. */
  createdMs?: number;
  /** It is not of the job's ring. */
  otherRing?: boolean;
  /** No purge removes it. */
  pinned?: boolean;
  /** Its state. */
  state?: ListedState;
  /** Its content, each as `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables. */
  tables?: string[];
  /** Its name. */
  tag?: string;
};

/** The state of a `ListedBackup`. */
export type ListedState =
  /** It has every node of its ring. */
  | 'complete'
  /** It is finished, but lacks nodes. */
  | 'partial'
  /** Its job still runs, or has failed. */
  | 'incomplete'
  /** A file is missing or damaged. */
  | 'damaged'
  /** Its records cannot be read. */
  | 'unreadable';

/**
 * Facts that were just read from the node itself. A fact that the node did not report is
 * absent.
 */
export type LiveFacts = {
  /** An identifier of the machine's current boot. */
  boot?: string;
  /** The gossip generation: roughly the start of the process, in seconds since 1970. */
  generation?: number;
  /** The mode of `nodetool netstats`: `NORMAL`. */
  mode?: string;
  /** Whether the node accepts CQL clients. */
  serving?: boolean;
};

/** A machine that the cluster owns. */
export type Machine = {
  /** Its name, unique among the cluster's machines. */
  name: string;
  /** The provider's id of the machine. */
  id: string;
  /** The IP address of its node. */
  address: string;
};

/** A command's description of itself, returned by `describe`. */
export type Manifest = {
  /** The command's name, as typed: letters, digits, dashes and underscores. */
  name: string;
  /** The component's own version. */
  version: string;
  /** One line for `--help`. */
  summary: string;
  /** The command's effect on the node that it runs on. */
  impact: Impact;
  /** Arguments that the command takes, in the order in which `--help` shows them. */
  arguments?: Argument[];
  /**
   * The MBeans that it reads through `jmx`, each as a name or a pattern. Empty: Cassandra's
   * metrics, and the JVM's memory and garbage collectors.
   */
  beans?: string[];
  /** The command creates or deletes a whole cluster. */
  clusterChange?: ClusterChange;
  /** Whether clusters run at the same time by default. */
  clusterParallel?: boolean;
  /** Whether data centers run at the same time by default. */
  dcParallel?: boolean;
  /**
   * The directories that it reads through `files` and `peer-files`. If this list and
   * `writable_directories` are both empty, no file is excluded.
   */
  directories?: string[];
  /**
   * The names of the stages that change nothing, anywhere. A dry run runs those with which its
   * plan begins. Each needs the impact `none`.
   */
  dryRunStages?: string[];
  /**
   * Conditions that must hold, besides the host's own, before a node counts as healthy again.
   * Each has the syntax of `--gate`: `new-process`. The host refuses to run a command with an
   * unknown gate.
   */
  gates?: string[];
  /** The stage that self-healing passes to `--yes-through`, since nobody is there to resume. */
  healThrough?: string;
  /** The group, examples and hints of the command in the host's help. */
  help?: CommandHelp;
  /** The names of the operations that it invokes through `jmx-change`. Others are denied. */
  jmxOperations?: string[];
  /**
   * The names of the stages that may have less impact. They are shown at installation, because
   * the guard does not check a stage with the impact `none`.
   */
  lighterStages?: string[];
  /** The oldest host version that the component runs on. */
  minimumHost?: string;
  /** The reason why `--canary` does not fit the command. The host hides and refuses that flag. */
  noCanary?: string;
  /** The only commands that it gives to `nodetool`. Empty: any command. */
  nodetoolCommands?: string[];
  /**
   * The command imports `cql` or `cql-change`, but can work without them. It is then accepted
   * with `--via nodetool`, where its statements fail with the code `cql-login`.
   */
  optionalCql?: boolean;
  /**
   * If new hosts are listed, the job runs on them alone and reads no ring. The argument with
   * the role `cluster-name` then names the cluster. Every stage must have the impact `none`.
   */
  optionalRing?: boolean;
  /**
   * The permissions that the command needs besides its imports. They must be granted at
   * installation.
   */
  permissions?: Permission[];
  /**
   * The programs that the command runs through `shell`, each as the first word of a command
   * line. They are shown at installation, and others are denied. An empty list allows any
   * program.
   */
  programs?: string[];
  /**
   * Standard output has only the command's answer: the output of its remote commands, and the
   * report of `results`. Progress goes to standard error.
   */
  report?: boolean;
  /**
   * The roles of the command; the list may be empty. If it is absent, the host ignores the
   * roles of the arguments, and infers all roles from names.
   */
  roles?: CommandRole[];
  /**
   * The keys of cassandra.yaml whose running values `settings-save` may save. A key also
   * covers its older and newer names.
   */
  savedSettings?: string[];
  /**
   * The keys of cassandra.yaml that `settings-change` may edit. A key also covers its
   * children, and its older and newer names.
   */
  settings?: string[];
  /** The command's default strategy. If absent, the host's default applies: `topology`. */
  strategy?: string;
  /**
   * The tables that it reads, each as `KEYSPACE` or `KEYSPACE.TABLE`. If this list and
   * `writable_tables` are both empty, no table is excluded.
   */
  tables?: string[];
  /**
   * The environment variables that the command sets for `programs`, and that are shown with
   * them. Others are denied, because a variable can make a program run another one. Ignored if
   * `programs` is empty.
   */
  variables?: string[];
  /** The attributes that it sets through `jmx-write`. Others are denied. */
  writableAttributes?: WritableAttribute[];
  /** The directories in which it reads, writes and removes files. */
  writableDirectories?: string[];
  /** The tables that it reads and changes. */
  writableTables?: string[];
};

/** A machine that a plan needs. */
export type NewMachine = {
  /** The data center of its node. */
  dataCenter: string;
  /** The rack of its node, which is the provider's availability zone. */
  rack: string;
};

/** A node as the cluster shows it. */
export type NodeFacts = {
  /** The node's identifier within the job. It never changes during the job. */
  key: string;
  /** The address that gossip shows. */
  address: string;
  /** The node's data center. */
  dataCenter: string;
  /** The node's rack. */
  rack: string;
  /** The node's state when these facts were read. */
  state: NodeState;
  /** Cassandra's host id, if the cluster knows one. */
  hostId?: string;
  /** Facts that only `refresh` returns. */
  live?: LiveFacts;
  /** Cassandra's release version, if it is known: `5.0.4`. */
  version?: string;
};

/** Status and state as `nodetool status` prints them. */
export type NodeState = string;

/** A use of a command for which the dashboard has a button or a list. */
export type Offer = {
  /** The use. */
  purpose: Purpose;
  /** The arguments that choose it, each as `ARGUMENT=VALUE`. A flag has the value `true`. */
  arguments?: string[];
};

/** The policy for an action of which the host cannot find out whether it ended. */
export type OnLost =
  /** The node fails. */
  | 'fail'
  /** The action runs again as a new attempt. Use this only if it is safe to run twice. */
  | 'again'
  /**
   * The action is expected to kill its own shell, as a reboot does, and ends when the node has
   * booted again. The error is `no-reboot` if the node keeps running for the action's time
   * limit, or for five minutes if there is no limit.
   */
  | 'expected';

/** The JSON document that a successful run returns. */
export type Outcome = {
  status: OutcomeStatus;
  notes?: ResultNote[];
  summary?: string;
};

export type OutcomeStatus =
  | 'done'
  | 'skipped';

/**
 * A permission that the host checks at the call or in the plan. A manifest asks for it, or
 * the operator grants it to an installed plugin.
 */
export type Permission =
  /** Plan stages with a `RingChange`. */
  | 'change-ring'
  /** Plan `accept-loss`, `also-dead` or `allow-rack-change` without the operator's flag. */
  | 'override-ring-checks'
  /** Log in with `DEFAULT_PASSWORD`. */
  | 'default-login'
  /** Make nodetool calls that read, move or delete files in a directory of the plugin's choice. */
  | 'nodetool-files'
  /** Give the values of secret arguments to programs and scripts on nodes. */
  | 'remote-secrets'
  /** Add repairs to the cluster's history. */
  | 'report-repairs'
  /** Add backups, purges and damage to the cluster's history. */
  | 'report-backups'
  /** Take plain words from a server's operators who have no `--allow-shell`. */
  | 'operator-arguments'
  /** Count as a command that only reads. */
  | 'skip-confirmation'
  /** Name the flags by which the operator allows an exception from the topology check. */
  | 'exception-flags'
  /** Mark nodes as in maintenance. */
  | 'begin-maintenance'
  /** Work on nodes that are in maintenance, and remove their marks. */
  | 'end-maintenance';

/** The context that `plan` receives. */
export type PlanContext = {
  /**
   * The cluster's name. It is empty in the first call of `plan`, which checks the arguments
   * before the ring is read. A failure of that call is reported as a usage error.
   */
  cluster: string;
  /** The command's arguments by name. */
  arguments: Record<string, unknown>;
  /**
   * The plan is for the checks of a dry run, so it may begin with stages that a job lacks.
   * Only a command with `dry-run-stages` gets this further call.
   */
  dryRun?: boolean;
  /** The keys of the new hosts that were not in the ring when the job was created. */
  newHosts?: string[];
  /** Every node of the cluster, followed by the new hosts. Empty before the ring is read. */
  nodes?: NodeFacts[];
  /**
   * The `replication` map of each keyspace that has replicas, with the short name of its
   * class.
   */
  replication?: Record<string, Record<string, string>>;
  /** The keys of the job's targets. */
  targets?: string[];
};

/** The result of `plan`. */
export type PlanDocument = {
  /** The stages in order. An empty list means one stage named `main` over all targets. */
  stages?: Stage[];
};

/** The result of `propose`. Nodes that are in no group are not started. */
export type Proposal = {
  /** The groups in order. A group starts when the previous one is confirmed. */
  groups: Group[];
};

/** The uses that a command can offer. */
export type Purpose =
  /** It lists the backups in the cluster's store. */
  | 'list-backups'
  /** It shows the contents of a backup. */
  | 'show-backup'
  /** It protects a backup from purges. */
  | 'pin-backup'
  /** It ends that protection. */
  | 'unpin-backup'
  /** It checks the files of a backup. */
  | 'verify-backup'
  /** It restores tables from a backup. */
  | 'restore-backup'
  /** It restarts Cassandra on a node. */
  | 'restart-node'
  /** Its dry run reports the nodes' certificates that expire soon as findings. */
  | 'check-certificates'
  /** It replaces the live rows with those of a backup. Its one argument is a flag. */
  | 'roll-back';

/**
 * The tokens after `start`, up to and including `end`. The range wraps around the ring if
 * its end is not greater than its start.
 */
export type Range = {
  /** The start token, exclusive, in nodetool's format. */
  start: string;
  /** The end token, inclusive, in nodetool's format. */
  end: string;
  /** Keys of the replicas in all data centers. */
  replicas: string[];
};

/**
 * The ranges that are not repaired yet. None crosses a token of the current ring, and each
 * has at least two replicas.
 */
export type RemainingRanges = {
  /**
   * The node's work: its primary ranges at the start of the stage, as far as it still holds
   * them, and ranges that it has taken over from other nodes of the stage.
   */
  ranges?: Range[];
  /** Keys of the nodes of the stage that would repair stranded ranges if they ran again. */
  retry?: string[];
  /** The work of other unfinished nodes, as far as its replicas are those of one of `ranges`. */
  shared?: Range[];
  /** Ranges that have moved, and that no unfinished node of the stage holds. */
  stranded?: Range[];
};

/**
 * The step that helps after a failed run. It selects the advice at the end of a job, and
 * changes no decision of the scheduler.
 */
export type Remedy =
  /** Fix the cause on the node, and run the node again. */
  | 'retry'
  /** Start a new job, because no retry can succeed. */
  | 'new-job'
  /** Correct an argument, and start a new job. */
  | 'correct-argument'
  /** Correct the change, and start a new job. The run has undone it and seen the node healthy. */
  | 'correct-change'
  /** Follow the steps in the failure's message. */
  | 'manual';

/** The repair that a run wants. A journalled repair counts if it did at least as much. */
export type RepairQuery = {
  /** The keyspace. */
  keyspace: string;
  /** Only the replicas in this data center matter, and they divide the ring among themselves. */
  dataCenter?: string;
  /** Incremental repairs count too. */
  incremental?: boolean;
  /** Asks for `RemainingRanges.shared` too. */
  shared?: boolean;
  /** A repair counts only if it began at this time or later, in milliseconds since 1970. */
  sinceMs?: number;
  /** A repair counts only if it included all of these tables; without any, every table. */
  tables?: string[];
};

/** One repair for which Cassandra has reported success. */
export type RepairedRanges = {
  /** The keyspace. */
  keyspace: string;
  /** The start of the repair, in milliseconds since 1970. */
  beganMs: number;
  /** The tokens. */
  ranges: TokenSpan[];
  /** The only data center whose replicas took part; `None` if all replicas did. */
  dataCenter?: string;
  /** The tables that were left out on purpose. */
  excludedTables?: string[];
  /** Only data that was not marked as repaired took part. */
  incremental?: boolean;
  /** The tables; empty for every table that existed at `began_ms`. */
  tables?: string[];
};

/**
 * A statement for the last line of a completed job, from a stage of the plan or from a run.
 * Texts are short clauses in lower case. Equal texts are shown once.
 */
export type ResultNote =
  /** The result is partial. */
  | {
    kind: 'partial';
    /** The part that is missing, or the part that is covered. */
    text: string;
  }
  /**
   * A part of the work. The host adds up the shares of one subject in a stage, and the result
   * is partial if they are less than the whole.
   */
  | {
    kind: 'share';
    /** The subject: `the ring`. */
    of: string;
    /** The size of the part, rounded up so that all parts reach `ResultNote.WHOLE`. */
    billionths: number;
  }
  /**
   * The job has made something that the operator needs later, such as a backup. The first such
   * note is shown, or a later one whose text contains it.
   */
  | {
    kind: 'product';
    /** A clause that names it: `backed up as nightly-2rwq63lq`. */
    text: string;
  }
  /** The operator has more to do after the job. */
  | {
    kind: 'next-step';
    /** The instruction, with any command in backticks. */
    text: string;
  }
  /**
   * The way to take back the change of the run's node with another job of the same command.
   * `show` prints one command line for all nodes with equal notes, however the job has ended.
   */
  | {
    kind: 'undo';
    /**
     * The command's arguments, each with its values as they are typed. A flag has no values.
     * Without any argument, the change cannot be undone.
     */
    arguments?: Record<string, string[]>;
    /** The arguments of this job that the other job needs too. */
    keep?: string[];
    /** A later stage makes the change. The note counts once such a stage starts on the node. */
    planned?: boolean;
    /** A remark for the operator, or the reason why the change cannot be undone. */
    text?: string;
  };

/**
 * The change of the ring that each run of a stage makes. The host starts one run at a time,
 * in the order of `select.keys`, and only while its rule for topology changes holds.
 */
export type RingChange = {
  /** The kind of change. */
  kind: ChangeKind;
  /** Keyspaces that may lose the ranges of which no live replica is left. */
  acceptLoss?: string[];
  /** The change may add or remove a rack, although that moves a replica of every range. */
  allowRackChange?: boolean;
  /** The keys of other dead nodes, which do not block the change. Not for `join` and `leave`. */
  alsoDead?: string[];
  /** The key of the dead node that is replaced or removed. */
  dead?: string;
  /**
   * The host reports a stall after this many milliseconds without a streamed byte. If absent,
   * after 30 minutes.
   */
  stallMs?: number;
  /**
   * The stage's joins add whole data centers, or its leaves remove them. Only system keyspaces
   * may have replicas in a data center that is removed.
   */
  wholeDataCenter?: boolean;
};

/**
 * The facts by which the ring of a backup is recognised. A command stores them with the
 * backup.
 */
export type RingRecord = {
  /** Cassandra's `cluster_name`. */
  'cluster'?: string;
  /**
   * A name that the command has given the ring. Records with the same id are of one ring, even
   * if they share no node.
   */
  'id'?: string;
  /** Some of the ring's nodes. Empty for a job that has read no ring. */
  'members'?: RingRecordMember[];
};

/** A node of a `RingRecord`. */
export type RingRecordMember = {
  /** The node's host id. */
  'host-id': string;
  /** The node's address in gossip. */
  'address': string;
  /** One of the node's tokens, preferably the lowest. */
  'token'?: string;
};

/** The ring as the job knows it. */
export type RingState = {
  /** Changes when tokens, members or keyspaces change. */
  id: string;
  /** The current node is no longer in the ring. */
  hasLeft?: boolean;
};

/** The context that `run` receives with the node. */
export type RunContext = {
  /** The job's id. */
  job: string;
  /** The stage's name. */
  stage: string;
  /** 1 for the first attempt on this node. */
  attempt: number;
  /** The cluster's name. */
  cluster: string;
  /** The command's arguments by name. An argument with neither a value nor a default is absent. */
  arguments: Record<string, unknown>;
  /** When the job was created, in milliseconds since 1970. */
  createdMs?: number;
  /** Present if the command runs as a health check of another job. */
  healthCheck?: HealthCheckContext;
  /**
   * The number of the job's targets that take no part in this stage, because `select` excludes
   * them, the operator has skipped them earlier, or they have left the ring.
   */
  leftOut?: number;
  /** The keys of the new hosts that were not in the ring when the job was created. */
  newHosts?: string[];
  /** The number of the targets in this stage. */
  targetCount?: number;
  /** The node's position among the targets in this stage, from 0. Runs can divide work by it. */
  targetIndex?: number;
  /**
   * The keys of all targets of the job, in a stage with `once`. In other stages each node
   * would hold a copy, so their runs call `results.targets` if they need one.
   */
  targets?: string[];
  /** The time limit for one node in milliseconds, if the operator set one. */
  timeoutMs?: number;
};

/**
 * A filter that selects the targets that meet all given criteria when the stage begins. Only
 * `failed-of` selects a target that failed in an earlier stage. A target that the operator
 * has skipped is never selected.
 */
export type Select = {
  /** The nodes of this data center. */
  dataCenter?: string;
  /** The nodes that were done in this earlier stage, and not skipped. */
  doneOf?: string;
  /** The nodes that failed in this earlier stage. */
  failedOf?: string;
  /** The maximum number of nodes to select. Nodes that are up come first. */
  first?: number;
  /** The nodes with these keys. */
  keys?: string[];
  /** The nodes of this rack. */
  rack?: string;
  /** The nodes that this earlier stage didn't select. */
  restOf?: string;
  /** The nodes in this state: `UN`. */
  state?: string;
  /** The nodes of this release (`4.1.9`) or line (`4.1`). */
  version?: string;
};

/** One pass over nodes. A stage begins when the one before it has ended on all its nodes. */
export type Stage = {
  /** The stage's name. It is passed to `run`, and is part of every action's id. */
  name: string;
  /**
   * With a `change` that removes a dead node: keyspaces that may be left with fewer nodes than
   * their replication factor. The operator must name each with `--accept-fewer-replicas`.
   */
  acceptFewerReplicas?: string[];
  /** The policy after a node has failed. */
  afterFailure?: AfterFailure;
  /** With `once` and the impact `none`: if the chosen node fails, up to two others are tried. */
  againElsewhere?: boolean;
  /**
   * In `repairs.remaining`, a node's work is every range that it holds, not only its primary
   * ranges.
   */
  allRanges?: boolean;
  /** With the impact `load` or `down`: each run changes the ring in this way. */
  change?: RingChange;
  /** With the impact `none`: runs take turns by `replicas.claim`, and the job needs the lease. */
  claims?: boolean;
  /**
   * With the impact `none` and the same value in the manifest: the stage starts the first node
   * of a cluster, or stops all nodes for good.
   */
  clusterChange?: ClusterChange;
  /**
   * Gates in addition to the manifest's. A stage with the impact `none` has no gates of either
   * kind.
   */
  gates?: string[];
  /** The state that a job leaves if it ends in or right after this stage, and how to undo that. */
  ifStopped?: string;
  /**
   * Overrides the manifest's impact. It may be lower only if `lighter-stages` names this
   * stage.
   */
  impact?: Impact;
  /**
   * With the impact `load`: the node serves throughout, so the guard does not count it as out.
   * The strategy and the gates still apply. The manifest's `lighter-stages` must name the
   * stage.
   */
  keepsServing?: boolean;
  /** The maximum number of nodes at a time, even if the operator allows more. */
  maxConcurrency?: number;
  /**
   * The job cannot succeed without a node of this stage, so the host does not advise to go on
   * without one. The operator can still skip it.
   */
  needsAllNodes?: boolean;
  /** The stage calls `machines`, so a job without a provider is refused. */
  needsProvider?: boolean;
  /** With the impact `load` or `down`: no run starts while a node joins, leaves or moves. */
  needsStableRing?: boolean;
  /**
   * Machines that the job needs. The host adds a new host without an address for each, in this
   * order, and calls `plan` again. That second plan asks for none.
   */
  newMachines?: NewMachine[];
  /**
   * A description of the stage's irreversible effect. The job stops before the stage until the
   * operator passes `--yes-through`.
   */
  noWayBack?: string;
  /** Notes on the job's result that the plan already knows, such as that it is partial. */
  notes?: ResultNote[];
  /** Only one of the selected nodes takes part: one that is up, if any is. */
  once?: boolean;
  /** The job stops before the stage with this text, until `quorate continue`. */
  pause?: string;
  /**
   * With `keeps_serving`: the stage only reads the node's data, so it needs no lease. Nodes
   * are observed only if there is a gate, and a failure stops the stage only with
   * `--max-failures`.
   */
  readOnly?: boolean;
  /**
   * Leaves out the racks that cannot get a range of the nodes that later stages take out of
   * the ring. In doubt, no node is left out.
   */
  receiversOnly?: boolean;
  /** The topology is read again before the nodes are selected. */
  refresh?: boolean;
  /**
   * The stage removes old backups, so the job cannot be undone. The job's own backup counts as
   * soon as only such stages are left, even if they fail.
   */
  removesBackups?: boolean;
  /**
   * A run may leave its node without a part of its data. If the host ends such a run, the node
   * stays out as after the code `STAYS_OUT`.
   */
  risksData?: boolean;
  /** The targets that take part. */
  select?: Select;
  /** The minimum time between the end of the previous stage and this one, in milliseconds. */
  soakMs?: number;
  /**
   * `one`, `topology`, `quorum` or `all`. The default is the operator's strategy, then the
   * manifest's.
   */
  strategy?: string;
  /** Without `change`: each run starts these streams, and the host monitors them. */
  streams?: Streams;
  /** A one-line description for `quorate plan`. */
  summary?: string;
  /** Each run sends or fetches its node's data. */
  transfer?: DataTransfer;
  /** Nodes may have closed CQL ports in this stage, and count as healthy without them. */
  withoutClients?: boolean;
};

/** A fact about the nodes that costs a query, and is therefore read only on request. */
export type StrategyFact =
  /** Fills `StrategyNode.seed`. */
  | 'seeds'
  /** Fills `StrategyNode.load_bytes`. */
  | 'load';

/** A strategy's description of itself, returned by `describe`. */
export type StrategyManifest = {
  /** The strategy's name, as typed: letters, digits, dashes and underscores. */
  name: string;
  /** The component's own version. */
  version: string;
  /** One line for `--help`. */
  summary: string;
  /** Arguments that the strategy takes, in the order in which `--help` shows them. */
  arguments?: Argument[];
  /**
   * If `true`, `propose` is called again whenever a node is confirmed. Otherwise it is called
   * again only when the topology changes.
   */
  dynamic?: boolean;
  /** The oldest host version that the component runs on. */
  minimumHost?: string;
  /** The facts that the host has to read for this strategy, once, when a job is created. */
  needs?: StrategyFact[];
};

/** A target of the job. */
export type StrategyNode = {
  /** The number that identifies the node in a proposal. */
  id: number;
  /** The node's identifier within the job. It never changes during the job. */
  key: string;
  /** The node's data center. */
  dataCenter: string;
  /** The node's rack. Racks of two data centers may have the same name. */
  rack: string;
  /** The node's last observed state. */
  state: NodeState;
  /**
   * The node's phase in the job: `waiting`, `running`, `confirming`, `done`, `skipped` or
   * `failed`. A newer host may add phases.
   */
  phase: string;
  /**
   * The size of the node's data when the job was created, if `nodetool status` showed it.
   * Needs `StrategyFact.Load`.
   */
  loadBytes?: number;
  /** The duration of the command's last run on this node in milliseconds, if it is known. */
  pastDurationMs?: number;
  /** `true` if the node was a seed when the job was created. Needs `StrategyFact.Seeds`. */
  seed?: boolean;
  /**
   * The number of additional nodes that may go out in this node's tightest replica set. Absent
   * if no replica set imposes a limit.
   */
  slack?: number;
  /** Cassandra's release when the topology was last read, if it is known: `5.0.4`. */
  version?: string;
};

/** The input of `propose`. A strategy has no other information. */
export type StrategyView = {
  /** The cluster's name. */
  cluster: string;
  /**
   * The strategy's arguments by name. An argument with neither a value nor a default is
   * absent.
   */
  arguments: Record<string, unknown>;
  /** The targets of the job and no other nodes, in the same order at every call. */
  nodes: StrategyNode[];
};

/** The kinds of `Streams`. */
export type StreamKind =
  /** The run's node fetches its ranges with `nodetool rebuild`. */
  | 'rebuild'
  /** The run's node sends SSTables, with `sstableloader` or the JMX operation `bulkLoad`. */
  | 'bulk-load';

/**
 * The streams that each run of a stage starts. The host shows their bytes, and reports a
 * stall.
 */
export type Streams = {
  /** The kind of streams. */
  kind: StreamKind;
  /**
   * The host reports a stall after this many milliseconds without a streamed byte. If absent,
   * after 30 minutes.
   */
  stallMs?: number;
};

/** The tokens after `start`, up to and including `end`. It may wrap around the ring. */
export type TokenSpan = {
  /** The start token, exclusive, in nodetool's format. */
  start: string;
  /** The end token, inclusive, in nodetool's format. */
  end: string;
};

/** Every node of the cluster. */
export type Topology = {
  /** The cluster's name. */
  cluster: string;
  /** Its nodes, in ring order. */
  nodes: NodeFacts[];
};

/** A gate that doesn't hold on a claimed node. */
export type Unmet = {
  /** The node's key. */
  node: string;
  /** The gate, as the claim spelled it. */
  gate: string;
  /** A description for the operator. */
  text: string;
  /** The gauge's value. Absent if the node did not report it. */
  value?: number;
};

/** The value of an argument of the kind `upload`, which is typed as `LOCAL` or `LOCAL:REST`. */
export type Upload = {
  /** The local file's name, without its directory. */
  name: string;
  /** SHA-256 of the file when the job was created. `put` identifies the file by this digest. */
  sha256: string;
  /** The size in bytes. */
  size: number;
  /** The text after the first colon. The command defines its meaning. */
  rest?: string;
};

/** The hint for a mistake in a command line. */
export type UsageHint = {
  /**
   * The mistakes: unknown flags, stray words after the command's name, or flags of the command
   * whose value is followed by a stray word.
   */
  words: string[];
  /** The hint. */
  text: string;
};

/** The result of a successful wait. */
export type WaitResult = {
  /** The duration of the wait in milliseconds. */
  waitedMs: number;
  /** The node as it is now. */
  node: NodeFacts;
};

/** An attribute that a command may set through `jmx-write`. */
export type WritableAttribute = {
  /** The name or pattern of beans in one of Cassandra's own domains. */
  bean: string;
  /** The attribute's name, without wildcards. */
  attribute: string;
};

/** The options for writing a file. A replaced file keeps its owner and its group. */
export type WriteOptions = {
  /** The path at which the old file is saved first, with its owner and mode. */
  backup?: string;
  /**
   * Writes nothing. The call returns the facts that the file would have, or the reason why it
   * cannot be written.
   */
  dryRun?: boolean;
  /**
   * Permission bits in octal. The default is the mode of the replaced file, then that of a
   * copy's source, then `600`.
   */
  mode?: string;
  /** For `put`: each `{{NAME}}` becomes the node's value of `--hosts-variables`. */
  render?: boolean;
  /**
   * SHA-256 of the file to replace. If absent, the file must not exist. A mismatch is the
   * error `changed`, unless the file already has the new content.
   */
  replaces?: string;
};
