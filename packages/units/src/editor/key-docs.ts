/**
 * What each key is for, in a line: for hovers and completion. A line is `Key What it does.`; one that
 * begins with `Section.Key` counts in that section only. `Assert…` keys share the line of their
 * `Condition…`.
 */
const UNIT = `
Description What the unit is, for people; tools show it beside the name.
Documentation Where to read about the unit: http(s), file, info and man links.
SourcePath The file that a generator made this unit from.
Requires Starts these, too; the unit stops when one of them is stopped, and fails to start when one fails that it is ordered after.
Requisite These must be active already: otherwise the start fails at once.
Wants Starts these, too, and goes on when they fail.
BindsTo As Requires=, and the unit stops when one of these goes away for any reason.
Upholds Starts these, too, and again whenever they are found stopped.
Conflicts To start either side stops the other.
Before The order: these start after this unit, and stop before it.
After The order: this unit starts after these, and stops before them. It starts none of them.
OnSuccess Units to start when this one ends well.
OnFailure Units to start when this one fails.
PropagatesReloadTo Units that are reloaded with this one.
ReloadPropagatedFrom This unit is reloaded with these.
PropagatesStopTo Units that are stopped with this one.
StopPropagatedFrom This unit is stopped with these.
PartOf Stopping or restarting these does the same to this unit.
JoinsNamespaceOf Shares the private /tmp, network and IPC namespace of these.
RequiresMountsFor Needs the mounts that these paths lie on, and waits for them.
JobTimeoutSec How long a job of this unit may wait and run before it is given up.
JobRunningTimeoutSec As JobTimeoutSec=, from when the job began to run.
JobTimeoutAction What happens to the machine when a job is given up.
JobTimeoutRebootArgument What reboot(2) is given when JobTimeoutAction= reboots.
RebootArgument What reboot(2) is given when an action of this unit reboots.
FailureAction What happens to the machine when the unit fails.
SuccessAction What happens to the machine when the unit ends well.
FailureActionExitStatus The manager's exit status when FailureAction=exit.
SuccessActionExitStatus The manager's exit status when SuccessAction=exit.
StopWhenUnneeded Stops the unit once no active unit needs it.
RefuseManualStart The unit can only be started as somebody's dependency.
RefuseManualStop The unit can only be stopped as somebody's dependency.
AllowIsolate The unit can be the target of "systemctl isolate".
DefaultDependencies Adds the dependencies that nearly all units of this type need; off for early boot and late shutdown.
IgnoreOnIsolate Is not stopped when another unit is isolated.
StartLimitIntervalSec The time in which StartLimitBurst= starts are allowed.
StartLimitBurst How many starts are allowed in StartLimitIntervalSec=.
StartLimitAction What happens to the machine when the start limit is hit.
OnSuccessJobMode How the units of OnSuccess= are queued.
OnFailureJobMode How the units of OnFailure= are queued.
CollectMode Whether a failed unit is unloaded as well once nobody refers to it.
ConditionPathExists Runs only if this path exists; ! negates, | makes one of several enough.
ConditionPathExistsGlob Runs only if something matches this pattern.
ConditionPathIsDirectory Runs only if this is a directory.
ConditionPathIsSymbolicLink Runs only if this is a symbolic link.
ConditionPathIsMountPoint Runs only if something is mounted here.
ConditionPathIsReadWrite Runs only if this file system can be written to.
ConditionPathIsEncrypted Runs only if this file system lies on an encrypted device.
ConditionDirectoryNotEmpty Runs only if this directory has something in it.
ConditionFileNotEmpty Runs only if this file has a size.
ConditionFileIsExecutable Runs only if this file can be executed.
ConditionNeedsUpdate Runs only if /var or /etc is older than /usr.
ConditionFirstBoot Runs only on the first boot, or only on others.
ConditionArchitecture Runs only on this architecture.
ConditionFirmware Runs only on this kind of firmware.
ConditionVirtualization Runs only in, or outside of, virtual machines and containers.
ConditionHost Runs only on the machine of this name or machine ID.
ConditionKernelCommandLine Runs only if the kernel was given this word.
ConditionKernelVersion Runs only with kernels of this version, compared as ">=6.1".
ConditionCredential Runs only if the manager was passed this credential.
ConditionSecurity Runs only with this security system: selinux, apparmor, tpm2, …
ConditionCapability Runs only if the manager may have this capability.
ConditionACPower Runs only on mains power, or only without.
ConditionMemory Runs only with this much memory, compared as ">=1G".
ConditionCPUFeature Runs only if the CPU has this feature.
ConditionCPUs Runs only with this many CPUs, compared as ">=2".
ConditionEnvironment Runs only if the manager's environment has this variable or assignment.
ConditionUser Runs only in the manager of this user.
ConditionGroup Runs only in the manager of a member of this group.
ConditionControlGroupController Runs only if this controller of control groups is there.
ConditionOSRelease Runs only on this system, by a field of os-release(5).
ConditionMemoryPressure Runs only below this memory pressure.
ConditionCPUPressure Runs only below this CPU pressure.
ConditionIOPressure Runs only below this I/O pressure.
Alias Other names that "enable" links to the unit.
WantedBy Units, mostly targets, that start this one once it is enabled.
RequiredBy As WantedBy=, with Requires= instead of Wants=.
Also Units that are enabled and disabled with this one.
DefaultInstance The instance that is enabled when the template is named without one.
`;

const SERVICE = `
Type When the service counts as started: simple at once, exec when the program runs, forking when the parent ends, oneshot when it is done, notify when it says so, dbus when it has its name.
ExitType Whether the service ends with its main process or with its last.
ExecStart The command that is the service. Only a oneshot has several.
ExecStartPre Commands to run first, one after another.
ExecStartPost Commands to run once the service has started.
ExecCondition Commands to run before all others: exit status 1 to 254 skips the service without failing it.
ExecReload How the service is told to read its configuration again.
ExecStop How the service is stopped; what is left gets KillSignal= then.
ExecStopPost Commands to run when the service has ended, also after a failure.
Restart When the service is started again by itself.
RestartSec The pause before it is started again.
RemainAfterExit Counts as active when all its processes have ended, too.
GuessMainPID Looks for the main process of a forking service without PIDFile=.
PIDFile Where a forking service writes the number of its main process.
BusName The D-Bus name that the service takes.
TimeoutStartSec How long the start may take.
TimeoutStopSec How long each step of stopping may take before the signals get harder.
TimeoutAbortSec How long the service may take to abort after a missed watchdog.
TimeoutSec Service: both TimeoutStartSec= and TimeoutStopSec=. Others: how long each of their commands may take.
TimeoutStartFailureMode How a service is ended that took too long to start.
TimeoutStopFailureMode How a service is ended that took too long to stop.
RuntimeMaxSec The longest that the unit may run.
RuntimeRandomizedExtraSec A random time that is added to RuntimeMaxSec=.
WatchdogSec How often the service must say that it is alive; it is killed otherwise.
SuccessExitStatus Exit statuses and signals that count as success, too.
RestartPreventExitStatus Exit statuses and signals after which Restart= does nothing.
RestartForceExitStatus Exit statuses and signals after which the service is always restarted.
RootDirectoryStartOnly Uses RootDirectory= for ExecStart= only.
PermissionsStartOnly Uses User= and its kin for ExecStart= only; write + in front of commands instead.
NonBlocking Sets O_NONBLOCK on the sockets that the service is passed.
NotifyAccess Which processes may send notifications: none, main, exec or all.
Sockets Sockets to be passed, besides the one of the same name.
FileDescriptorStoreMax How many file descriptors the manager keeps for the service over restarts.
USBFunctionDescriptors A file with the descriptors of a USB function.
USBFunctionStrings A file with the strings of a USB function.
OOMPolicy What happens to the rest when the kernel kills a process for want of memory.
KillMode Which processes are killed: control-group all, mixed the main one first, process it alone.
KillSignal The first signal when the unit is stopped.
RestartKillSignal The same when it is restarted.
FinalKillSignal The signal for what did not end in time.
WatchdogSignal The signal after a missed watchdog.
SendSIGKILL Whether what did not end in time is killed at last.
SendSIGHUP Sends SIGHUP right after KillSignal=, for shells.
`;

const PROCESS = `
WorkingDirectory Where commands run; ~ is the user's home, - in front makes it optional.
RootDirectory The directory that is / for the unit's processes.
RootImage A disk image that is / for the unit's processes.
RootImageOptions Mount options for the partitions of RootImage=.
RootHash The root hash by which dm-verity checks RootImage=.
RootHashSignature A signature of RootHash=.
RootVerity The file with the verity data of RootImage=.
ExtensionImages Images that are laid over /usr and /opt.
ExtensionDirectories Directories that are laid over /usr and /opt.
MountImages Images to mount for the unit.
MountAPIVFS Mounts /proc, /sys, /dev and /run in the unit's root.
User The user that processes run as.
Group The group that processes run as.
DynamicUser Makes a user for the time that the unit runs.
SupplementaryGroups Further groups of the processes.
PAMName The PAM service that opens a session for the unit.
Nice Priority from -20, the most, to 19, the least.
OOMScoreAdjust How soon the kernel kills the unit for want of memory, -1000 (never) to 1000.
CoredumpFilter Which kinds of memory a core dump holds.
IOSchedulingClass realtime, best-effort or idle.
IOSchedulingPriority 0, the most, to 7 within the class.
CPUSchedulingPolicy other, batch, idle, fifo or rr.
CPUSchedulingPriority 1 to 99 for fifo and rr.
CPUSchedulingResetOnFork Children begin with the usual policy.
CPUAffinity The CPUs that processes may run on.
NUMAPolicy Where memory is taken from on NUMA machines.
NUMAMask The nodes for NUMAPolicy=.
UMask The file mode bits that new files lack.
Environment Variables for the processes: NAME=value, quoted as a whole where it has spaces.
EnvironmentFile Files with more variables; - in front makes one optional.
PassEnvironment Variables that the manager passes on.
UnsetEnvironment Variables that are taken out at last.
StandardInput Where standard input comes from.
StandardOutput Where standard output goes: journal, null, file:PATH, append:PATH, …
StandardError Where standard error goes; as standard output by default.
StandardInputText A line for StandardInput=data.
StandardInputData Bytes in base64 for StandardInput=data.
TTYPath The terminal for StandardInput=tty and its kin.
TTYReset Resets the terminal before and after.
TTYVHangup Hangs up all who have the terminal, before and after.
TTYVTDisallocate Clears the virtual terminal before and after.
TTYRows The terminal's height.
TTYColumns The terminal's width.
SyslogIdentifier The name on log lines; the program's by default.
SyslogFacility The syslog facility of log lines.
SyslogLevel The level of lines that bring none.
SyslogLevelPrefix Reads a level as <3> from the start of lines.
LogLevelMax Drops log lines that matter less than this level.
LogExtraFields Fields that each log record of the unit gets.
LogNamespace Logs to a journal of its own.
LogRateLimitIntervalSec The time in which LogRateLimitBurst= lines are taken.
LogRateLimitBurst How many log lines are taken in LogRateLimitIntervalSec=.
UtmpIdentifier The four characters of an entry in utmp.
UtmpMode The kind of entry in utmp.
RuntimeDirectory Directories below /run that are made for the unit, and removed with it.
StateDirectory Directories below /var/lib that are made for the unit.
CacheDirectory Directories below /var/cache that are made for the unit.
LogsDirectory Directories below /var/log that are made for the unit.
ConfigurationDirectory Directories below /etc that are made for the unit.
RuntimeDirectoryMode The file mode of RuntimeDirectory=.
StateDirectoryMode The file mode of StateDirectory=.
CacheDirectoryMode The file mode of CacheDirectory=.
LogsDirectoryMode The file mode of LogsDirectory=.
ConfigurationDirectoryMode The file mode of ConfigurationDirectory=.
RuntimeDirectoryPreserve Keeps RuntimeDirectory= when the unit stops, or over restarts.
TimeoutCleanSec How long "systemctl clean" may take.
LoadCredential Secrets that are read from files and given to the unit alone.
LoadCredentialEncrypted The same from encrypted files.
SetCredential Data that the unit gets as a credential.
SetCredentialEncrypted The same, encrypted.
TimerSlackNSec How late timers of the processes may be.
KeyringMode The kernel keyring of the processes.
IgnoreSIGPIPE Processes begin with SIGPIPE ignored.
Personality The architecture that uname(2) tells.
`;

const LIMITS = `
LimitCPU CPU time of a process.
LimitFSIZE Size of a file that a process writes.
LimitDATA Size of a process's data.
LimitSTACK Size of the stack.
LimitCORE Size of a core dump.
LimitRSS Without effect on Linux.
LimitNOFILE Open file descriptors of a process, as soft:hard.
LimitAS Address space of a process.
LimitNPROC Processes of the user.
LimitMEMLOCK Memory that a process can lock.
LimitLOCKS Without effect on Linux.
LimitSIGPENDING Signals that wait for the user's processes.
LimitMSGQUEUE Bytes in the user's message queues.
LimitNICE How far processes can raise their priority.
LimitRTPRIO The highest realtime priority.
LimitRTTIME CPU time of a realtime process without a break.
`;

const SANDBOX = `
CapabilityBoundingSet The capabilities that processes can ever have; ~ in front for all but these.
AmbientCapabilities Capabilities that processes get though they are not root.
SecureBits Bits that take root its privileges.
NoNewPrivileges Nothing that is executed can gain privileges, as by setuid.
ProtectSystem Makes /usr and /boot read-only; full also /etc, strict everything.
ProtectHome Hides home directories, or makes them read-only.
ProtectHostname The host name cannot be changed.
ProtectClock The clock cannot be set.
ProtectKernelTunables /proc/sys, /sys and their kin are read-only.
ProtectKernelModules Kernel modules cannot be loaded.
ProtectKernelLogs The kernel's log cannot be read.
ProtectControlGroups /sys/fs/cgroup is read-only.
ProtectProc Hides other users' processes in /proc.
ProcSubset pid leaves nothing but processes in /proc.
PrivateTmp Gives the unit a /tmp and /var/tmp of its own.
PrivateDevices Gives the unit a /dev without physical devices.
PrivateNetwork Gives the unit nothing but a loopback device.
PrivateIPC Gives the unit IPC objects of its own.
PrivateUsers Maps all users but its own and root to nobody.
PrivateMounts Mounts made by the unit are seen by it alone.
MountFlags How mounts spread to and from the unit.
ReadWritePaths Paths that stay writable; - in front for optional.
ReadOnlyPaths Paths that are read-only.
InaccessiblePaths Paths that are not there for the unit.
ReadWriteDirectories Now ReadWritePaths=.
ReadOnlyDirectories Now ReadOnlyPaths=.
InaccessibleDirectories Now InaccessiblePaths=.
ExecPaths Paths from which programs can be executed.
NoExecPaths Paths from which none can.
ExecSearchPath Where commands without a path are looked for.
BindPaths Shows a path of the machine at another in the unit: source:destination.
BindReadOnlyPaths The same, read-only.
TemporaryFileSystem Empty file systems in memory, mounted over these paths.
NetworkNamespacePath Joins the network namespace at this path.
IPCNamespacePath Joins the IPC namespace at this path.
RestrictAddressFamilies The families of sockets that can be made; ~ in front for all but these.
RestrictFileSystems The types of file systems that can be used.
RestrictNamespaces Namespaces cannot be made; or a list of those that can.
RestrictRealtime Realtime scheduling cannot be had.
RestrictSUIDSGID Setuid and setgid files cannot be made.
RemoveIPC Removes the user's IPC objects when the unit stops.
LockPersonality The execution domain cannot be changed.
MemoryDenyWriteExecute Memory cannot be writable and executable.
SystemCallFilter The system calls that are allowed, by name or @group; ~ in front for all but these.
SystemCallErrorNumber What forbidden system calls return, instead of a kill.
SystemCallArchitectures The architectures whose system calls are allowed; native for this one's.
SystemCallLog System calls that are logged.
SELinuxContext The SELinux context of the processes.
AppArmorProfile The AppArmor profile of the processes.
SmackProcessLabel The SMACK label of the processes.
`;

const RESOURCES = `
Slice The slice that the unit lies in.
CPUAccounting Counts CPU time.
CPUWeight Share of the CPU beside others, 1 to 10000; 100 by default.
StartupCPUWeight The same while the machine boots or shuts down.
CPUQuota The most CPU time, as a percentage of one CPU.
CPUQuotaPeriodSec The time over which CPUQuota= is measured.
AllowedCPUs The CPUs that the unit may use.
StartupAllowedCPUs The same while the machine boots or shuts down.
AllowedMemoryNodes The memory nodes that the unit may use.
StartupAllowedMemoryNodes The same while the machine boots or shuts down.
MemoryAccounting Counts memory.
MemoryMin Memory that is never taken away.
MemoryLow Memory that is only taken away when there is none elsewhere.
DefaultMemoryMin MemoryMin= of the units below.
DefaultMemoryLow MemoryLow= of the units below.
MemoryHigh Above this the unit is slowed down and its memory reclaimed.
MemoryMax Above this the kernel kills processes of the unit.
MemorySwapMax The most swap.
TasksAccounting Counts processes and threads.
TasksMax The most processes and threads.
IOAccounting Counts I/O.
IOWeight Share of I/O beside others, 1 to 10000.
StartupIOWeight The same while the machine boots or shuts down.
IODeviceWeight IOWeight= for one device.
IOReadBandwidthMax The most bytes a second that are read from a device.
IOWriteBandwidthMax The most bytes a second that are written to a device.
IOReadIOPSMax The most reads a second from a device.
IOWriteIOPSMax The most writes a second to a device.
IODeviceLatencyTargetSec The average latency to keep for a device.
BlockIOAccounting Counts I/O, with cgroup v1.
BlockIOWeight Share of I/O, with cgroup v1.
StartupBlockIOWeight The same while the machine boots or shuts down.
IPAccounting Counts network traffic.
IPAddressAllow Addresses that the unit may talk to.
IPAddressDeny Addresses that it may not; any for all.
IPIngressFilterPath BPF programs for what comes in.
IPEgressFilterPath BPF programs for what goes out.
BPFProgram A BPF program and where it is attached.
SocketBindAllow Ports that the unit may bind.
SocketBindDeny Ports that it may not.
RestrictNetworkInterfaces Network interfaces that the unit may use.
DeviceAllow A device that the unit may use, with r, w and m.
DevicePolicy auto, closed (only the usual ones besides) or strict.
Delegate Leaves the control groups below to the unit.
DisableControllers Controllers that are not used below.
ManagedOOMSwap Whether systemd-oomd kills here when swap runs out.
ManagedOOMMemoryPressure Whether it does so under memory pressure.
ManagedOOMMemoryPressureLimit The pressure that is too much.
ManagedOOMPreference Whether systemd-oomd avoids this unit.
`;

const SOCKET = `
ListenStream A port, address:port, path or @name to take connections on.
ListenDatagram The same for datagrams.
ListenSequentialPacket The same for sequential packets, on Unix sockets.
ListenFIFO A named pipe.
ListenNetlink A netlink family and group.
ListenSpecial A special file.
ListenMessageQueue A POSIX message queue.
ListenUSBFunction A USB function.
Accept Starts an instance of the service for each connection.
Service The service that gets the sockets; that of the same name by default.
SocketProtocol udplite or sctp.
BindIPv6Only Whether IPv6 sockets take IPv4 as well.
BindToDevice The network interface that traffic must come by.
Backlog How many connections can wait.
SocketUser The owner of the socket's file.
SocketGroup The group of the socket's file.
SocketMode The mode of the socket's file.
DirectoryMode The mode of directories that are made.
MaxConnections With Accept=yes, how many instances there can be.
MaxConnectionsPerSource The same for each address.
KeepAlive Sends keep-alive packets.
KeepAliveTimeSec How long a connection is idle before they are sent.
KeepAliveIntervalSec The time between them.
KeepAliveProbes How many without an answer end the connection.
DeferAcceptSec Wakes the service only when there is data, or after this time.
NoDelay Sends small packets at once.
FreeBind Binds addresses that the machine does not have yet.
Transparent Sets IP_TRANSPARENT.
Broadcast Datagrams can be sent to all.
ReusePort Several sockets can have the port.
PassCredentials Passes who sent a message.
PassSecurity Passes the security label of who sent it.
PassPacketInfo Passes where a packet was sent to.
Timestamping Passes when a packet came.
Socket.Priority The priority of packets.
Swap.Priority The priority among swap devices; the highest is used first.
IPTOS The type of service of packets.
IPTTL How many hops packets live.
Mark The firewall mark of packets.
TCPCongestion The algorithm against congestion.
ReceiveBuffer The size of the receive buffer.
SendBuffer The size of the send buffer.
PipeSize The size of the pipe.
MessageQueueMaxMessages The most messages in the queue.
MessageQueueMessageSize The size of its messages.
Symlinks Links to the socket's file.
RemoveOnStop Removes files when the unit stops.
FlushPending Drops what waits when the service stops.
Writable Opens the special file for writing, too.
FileDescriptorName The name by which the service finds the socket.
TriggerLimitIntervalSec The time in which TriggerLimitBurst= activations are allowed.
TriggerLimitBurst How many activations are allowed in TriggerLimitIntervalSec=.
ExecStopPre Commands to run before the sockets are closed.
SmackLabel The SMACK label of the file.
SmackLabelIPIn The SMACK label of what comes in.
SmackLabelIPOut The SMACK label of what goes out.
SELinuxContextFromNet Takes the SELinux context from the network.
`;

const OTHERS = `
Mount.What What is mounted: a device, a path, a server's share.
Swap.What The device or file to swap to.
Where The path to mount at; the unit is called after it.
Mount.Type The type of the file system.
Options Options, with commas between.
SloppyOptions Ignores options that the file system does not know.
LazyUnmount Takes the mount away at once, and cleans up when nobody uses it.
ForceUnmount Unmounts by force, as when a server is gone.
ReadWriteOnly Fails rather than mount read-only.
ExtraOptions Options of the automount.
TimeoutIdleSec Unmounts after this time without use.
OnCalendar When to elapse, as "Mon..Fri 9:00" or "daily".
OnActiveSec Elapses this long after the timer was started.
OnBootSec Elapses this long after boot.
OnStartupSec Elapses this long after the manager was started.
OnUnitActiveSec Elapses this long after the unit was last started.
OnUnitInactiveSec Elapses this long after the unit last ended.
OnClockChange Elapses when the clock is set.
OnTimezoneChange Elapses when the time zone changes.
Persistent Makes up for what was missed while the machine was off.
WakeSystem Wakes the machine from sleep.
RemainAfterElapse Stays loaded when it will not elapse again.
FixedRandomDelay Takes the same random delay each time.
AccuracySec How far the time may be moved to save wake-ups.
RandomizedDelaySec The most of a random delay.
Unit The unit to start; the service of the same name by default.
PathExists Starts the unit while this path exists.
PathExistsGlob Starts the unit while something matches this pattern.
PathChanged Starts the unit when this file was written and closed.
PathModified The same at every write.
DirectoryNotEmpty Starts the unit while something is in this directory.
MakeDirectory Makes the directory to watch.
MachineID Runs only on the machine with this ID.
MachineMetadata Runs only on machines with this key=value.
MachineOf Runs where this unit runs.
X-Fleet.Conflicts Does not run where units run whose names match.
Replaces Takes the place of the unit that matches.
Global Runs on every machine.
CPU How much CPU the scheduler sets aside: 250m or 2.
Memory How much memory the scheduler sets aside.
Tasks How many tasks the scheduler sets aside.
X-Fleet.Priority Who gives way when there is no room: the lowest.
X-Flotilla.Priority Who gives way when there is no room: the lowest.
Affinity Units to be near to, or with a minus far from.
Spread The metadata key over whose values instances are spread.
X-Flotilla.Service The name under which the unit is found while it runs.
Port The port that goes with it.
Protocol tcp or udp.
X-Flotilla.ServiceConfig NAME=VALUE to publish with the service, such as a connection string. \${HOST} and \${PORT} stand for its address.
WhenCutOff keep lets the unit run on a machine that the cluster does not hear; stop ends it before it starts elsewhere.
X-Flotilla.Sticky yes keeps the unit on its first machine, also while that is down, until flotilla move; no allows it to leave its local data behind.
X-Flotilla.Machine Names of the only machines that may run the unit.
X-Flotilla.Secret A secret of the cluster that the unit receives: NAME[,type=credential|mount|env][,target=…][,uid=…][,gid=…][,mode=…].
X-Flotilla.Config A config file of the cluster that the unit receives, with the options of Secret=.
X-Flotilla.Ingress Serves the unit on ports 80 and 443: HOST[/PATH] PORT [tls=auto|acme|internal|off] [cert=SECRET] [key=SECRET] [strip=yes].
X-Flotilla.WaitFor Delays the start until another unit, on any machine, meets a condition: UNIT [started|healthy|completed] [optional].
X-Health.HTTP PORT/PATH that answers below 400 while the unit is well; it is restarted when it does not.
X-Health.TCP A port that takes connections while the unit is well; it is restarted when it does not.
X-Health.Exec A command that succeeds while the unit is well; it is restarted when it does not.
StartHTTP PORT/PATH that answers below 400 once the unit has started; nothing else is asked before that.
StartTCP A port that takes connections once the unit has started; nothing else is asked before that.
StartExec A command that succeeds once the unit has started; nothing else is asked before that.
ReadyHTTP PORT/PATH that answers below 400 while the unit can be used; it leaves discovery when it does not.
ReadyTCP A port that takes connections while the unit can be used; it leaves discovery when it does not.
ReadyExec A command that succeeds while the unit can be used; it leaves discovery when it does not.
X-Health.Interval The pause between two rounds of checks.
X-Health.Timeout How long an answer may take.
X-Health.Failures How many failures in a row count.
X-Health.Start How long the unit may take to start before failures count.
`;

const DOCS: ReadonlyMap<string, string> = new Map(
  [UNIT, SERVICE, PROCESS, LIMITS, SANDBOX, RESOURCES, SOCKET, OTHERS]
    .flatMap((lines) => lines.trim().split("\n"))
    .map((line) => [line.slice(0, line.indexOf(" ")), line.slice(line.indexOf(" ") + 1)]),
);

/**
 * What a key of a unit file is for, in a line.
 *
 * @example
 * ```ts
 * describeKey("Service", "RestartSec"); // "The pause before it is started again."
 * ```
 */
export function describeKey(section: string, key: string): string | undefined {
  const name = key.startsWith("Assert") ? `Condition${key.slice(6)}` : key;
  return DOCS.get(`${section}.${name}`) ?? DOCS.get(name);
}

/** The man page that tells all of a section. */
const MANUALS: Readonly<Record<string, string>> = {
  Unit: "systemd.unit(5)",
  Install: "systemd.unit(5)",
  Service: "systemd.service(5)",
  Socket: "systemd.socket(5)",
  Mount: "systemd.mount(5)",
  Automount: "systemd.automount(5)",
  Swap: "systemd.swap(5)",
  Timer: "systemd.timer(5)",
  Path: "systemd.path(5)",
  Slice: "systemd.slice(5)",
  Scope: "systemd.scope(5)",
};

const MANUALS_OF_TABLES: readonly (readonly [string, string])[] = [
  [PROCESS, "systemd.exec(5)"],
  [LIMITS, "systemd.exec(5)"],
  [SANDBOX, "systemd.exec(5)"],
  [RESOURCES, "systemd.resource-control(5)"],
];

/**
 * Where to read more of a key; undefined where systemd has no page for it.
 *
 * @example
 * ```ts
 * manualOf("Service", "Nice"); // "systemd.exec(5)"
 * ```
 */
export function manualOf(section: string, key: string): string | undefined {
  const shared = MANUALS_OF_TABLES.find(([lines]) => lines.includes(`\n${key} `));
  return section in MANUALS ? (shared?.[1] ?? MANUALS[section]) : podmanManual(section);
}

function podmanManual(section: string): string | undefined {
  return section.startsWith("X-") ? undefined : "podman-systemd.unit(5)";
}
