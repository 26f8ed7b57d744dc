/**
 * One-line key descriptions for hovers and completion, in the form `Key Description.` A line that
 * starts with `Section.Key` applies only to that section. `Assert…` keys use the description of the
 * matching `Condition…` key.
 */
const UNIT = `
Description Human-readable name, shown next to the unit name.
Documentation Documentation URLs: http(s), file, info and man.
SourcePath The file that a generator made this unit from.
Requires Also starts these units. This unit stops if one is stopped, and does not start if one that it is ordered after fails.
Requisite These units must already be active, or the start fails immediately.
Wants Also starts these units, and continues if they fail.
BindsTo Like Requires=, and also stops this unit if one of them becomes inactive for any reason.
Upholds Starts these units, and restarts them whenever they are inactive.
Conflicts Starting this unit stops these units, and vice versa.
Before Ordering: these units start after this unit and stop before it.
After Ordering: this unit starts after these units and stops before them. It does not start them.
OnSuccess Units to start when this unit exits successfully.
OnFailure Units to start when this one fails.
PropagatesReloadTo Units that are reloaded with this one.
ReloadPropagatedFrom This unit is reloaded with these.
PropagatesStopTo Units that are stopped with this one.
StopPropagatedFrom This unit is stopped with these.
PartOf Stopping or restarting these does the same to this unit.
JoinsNamespaceOf Shares the private /tmp, network and IPC namespace of these.
RequiresMountsFor Adds Requires= and After= on the mounts needed to access these paths.
JobTimeoutSec Timeout for this unit's jobs, including time spent queued.
JobRunningTimeoutSec Like JobTimeoutSec=, measured from when the job starts running.
JobTimeoutAction System action to take when a job times out.
JobTimeoutRebootArgument Argument to reboot(2) for JobTimeoutAction=.
RebootArgument Argument to reboot(2) for this unit's actions.
FailureAction System action to take when the unit fails.
SuccessAction System action to take when the unit exits successfully.
FailureActionExitStatus The manager's exit status when FailureAction=exit.
SuccessActionExitStatus The manager's exit status when SuccessAction=exit.
StopWhenUnneeded Stops the unit once no active unit needs it.
RefuseManualStart The unit can only be started as a dependency.
RefuseManualStop The unit can only be stopped as a dependency.
AllowIsolate The unit can be the target of "systemctl isolate".
DefaultDependencies Adds the standard dependencies for the unit type. Disable for early boot and late shutdown.
IgnoreOnIsolate Keeps the unit running when another unit is isolated.
StartLimitIntervalSec The time in which StartLimitBurst= starts are allowed.
StartLimitBurst How many starts are allowed in StartLimitIntervalSec=.
StartLimitAction System action to take when the start limit is hit.
OnSuccessJobMode How the units of OnSuccess= are queued.
OnFailureJobMode How the units of OnFailure= are queued.
CollectMode Whether an unreferenced unit is unloaded even if it has failed.
ConditionPathExists Runs only if this path exists. Prefix ! to negate, or | if any one of several conditions suffices.
ConditionPathExistsGlob Runs only if something matches this pattern.
ConditionPathIsDirectory Runs only if this is a directory.
ConditionPathIsSymbolicLink Runs only if this is a symbolic link.
ConditionPathIsMountPoint Runs only if something is mounted here.
ConditionPathIsReadWrite Runs only if this file system can be written to.
ConditionPathIsEncrypted Runs only if this file system is on an encrypted device.
ConditionDirectoryNotEmpty Runs only if this directory is not empty.
ConditionFileNotEmpty Runs only if this file is not empty.
ConditionFileIsExecutable Runs only if this file can be executed.
ConditionNeedsUpdate Runs only if /var or /etc is older than /usr.
ConditionFirstBoot Runs only on the first boot, or only on others.
ConditionArchitecture Runs only on this architecture.
ConditionFirmware Runs only on this kind of firmware.
ConditionVirtualization Runs only in, or outside of, virtual machines and containers.
ConditionHost Runs only on the machine of this name or machine ID.
ConditionKernelCommandLine Runs only if the kernel command line has this option.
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
ConditionControlGroupController Runs only if this cgroup controller is available.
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
Type When the service counts as started: simple after fork, exec after exec, forking when the parent exits, oneshot on completion, notify on READY=1, dbus when it acquires its bus name.
ExitType Whether the service stops when its main process exits or when its last process does.
ExecStart The main command. Only Type=oneshot allows more than one.
ExecStartPre Commands to run first, one after another.
ExecStartPost Commands to run once the service has started.
ExecCondition Commands to run before all others: exit status 1 to 254 skips the service without failing it.
ExecReload Commands that reload the service's configuration.
ExecStop Commands that stop the service. Remaining processes then receive KillSignal=.
ExecStopPost Commands to run after the service stops, even if it failed.
Restart When to restart the service automatically.
RestartSec Delay before an automatic restart.
RestartSteps Number of restarts over which the delay grows from RestartSec= to RestartMaxDelaySec=.
RestartMaxDelaySec Longest delay before an automatic restart, with RestartSteps=.
RemainAfterExit Keeps the service active after all its processes exit.
GuessMainPID Looks for the main process of a forking service without PIDFile=.
PIDFile File to which a forking service writes its main PID.
BusName The D-Bus name that the service acquires.
TimeoutStartSec Timeout for starting the service.
TimeoutStopSec Timeout for each stop step, after which signals escalate.
TimeoutAbortSec How long the service may take to abort after a missed watchdog.
TimeoutSec For a service, sets TimeoutStartSec= and TimeoutStopSec=. For other units, the timeout for each command.
TimeoutStartFailureMode How to terminate a service whose start timed out.
TimeoutStopFailureMode How to terminate a service whose stop timed out.
RuntimeMaxSec Maximum time that the unit may run.
RuntimeRandomizedExtraSec A random time that is added to RuntimeMaxSec=.
WatchdogSec Maximum time between keep-alive notifications before the service is killed.
SuccessExitStatus Exit statuses and signals that count as success, too.
RestartPreventExitStatus Exit statuses and signals after which Restart= does nothing.
RestartForceExitStatus Exit statuses and signals after which the service is always restarted.
RootDirectoryStartOnly Uses RootDirectory= for ExecStart= only.
PermissionsStartOnly Applies User= and related keys only to ExecStart=. Prefix commands with + instead.
NonBlocking Sets O_NONBLOCK on the sockets that the service is passed.
NotifyAccess Which processes may send notifications: none, main, exec or all.
Sockets Sockets to be passed, besides the one of the same name.
FileDescriptorStoreMax Maximum number of file descriptors that the manager keeps across restarts of the service.
USBFunctionDescriptors A file with the descriptors of a USB function.
USBFunctionStrings A file with the strings of a USB function.
OOMPolicy What happens to the unit when the OOM killer kills one of its processes.
KillMode Which processes receive the stop signal: control-group (all), mixed (the main process first) or process (only the main process).
KillSignal The first signal when the unit is stopped.
RestartKillSignal The first signal when the unit is restarted.
FinalKillSignal The signal for processes that remain after the stop timeout.
WatchdogSignal The signal after a missed watchdog.
SendSIGKILL Whether to kill processes that remain after the stop timeout.
SendSIGHUP Sends SIGHUP right after KillSignal=, for shells.
`;

const PROCESS = `
WorkingDirectory Working directory for commands. ~ is the user's home; a - prefix ignores a missing directory.
RootDirectory Root directory for the unit's processes.
RootImage Disk image to mount as the root directory.
RootImageOptions Mount options for the partitions of RootImage=.
RootHash The root hash by which dm-verity checks RootImage=.
RootHashSignature A signature of RootHash=.
RootVerity The file with the verity data of RootImage=.
ExtensionImages Images to overlay on /usr and /opt.
ExtensionDirectories Directories to overlay on /usr and /opt.
MountImages Images to mount for the unit.
MountAPIVFS Mounts /proc, /sys, /dev and /run in the unit's root.
User The user that processes run as.
Group The group that processes run as.
DynamicUser Allocates a transient user while the unit runs.
SupplementaryGroups Supplementary groups of the processes.
PAMName The PAM service that opens a session for the unit.
Nice Scheduling priority, from -20 (highest) to 19 (lowest).
OOMScoreAdjust OOM killer adjustment, from -1000 (never kill) to 1000.
CoredumpFilter Memory mapping types to include in core dumps.
IOSchedulingClass realtime, best-effort or idle.
IOSchedulingPriority I/O priority within the class, from 0 (highest) to 7.
CPUSchedulingPolicy other, batch, idle, fifo or rr.
CPUSchedulingPriority 1 to 99 for fifo and rr.
CPUSchedulingResetOnFork Resets the scheduling policy in child processes.
CPUAffinity The CPUs that processes may run on.
NUMAPolicy NUMA memory allocation policy.
NUMAMask The nodes for NUMAPolicy=.
UMask File mode creation mask.
Environment Environment variables as NAME=value. Quote the whole assignment if it has spaces.
EnvironmentFile Files of environment variables. A - prefix ignores a missing file.
PassEnvironment Variables to inherit from the manager.
UnsetEnvironment Variables to remove from the final environment.
StandardInput Where standard input comes from.
StandardOutput Where standard output goes: journal, null, file:PATH, append:PATH, …
StandardError Where standard error goes; as standard output by default.
StandardInputText A line for StandardInput=data.
StandardInputData Bytes in base64 for StandardInput=data.
TTYPath The terminal for StandardInput=tty and related keys.
TTYReset Resets the terminal before and after.
TTYVHangup Disconnects all clients of the terminal before and after execution.
TTYVTDisallocate Clears the virtual terminal before and after.
TTYRows The terminal's height.
TTYColumns The terminal's width.
SyslogIdentifier The name on log lines; the program's by default.
SyslogFacility The syslog facility of log lines.
SyslogLevel Default log level for lines without a level prefix.
SyslogLevelPrefix Parses a level prefix such as <3> on each line.
LogLevelMax Drops messages that are less severe than this level.
LogExtraFields Fields that each log record of the unit gets.
LogNamespace Logs to a journal of its own.
LogRateLimitIntervalSec Interval for the log rate limit.
LogRateLimitBurst Maximum number of messages per LogRateLimitIntervalSec=.
UtmpIdentifier The four characters of an entry in utmp.
UtmpMode The kind of entry in utmp.
RuntimeDirectory Directories below /run that are created for the unit, and removed with it.
StateDirectory Directories below /var/lib that are created for the unit.
CacheDirectory Directories below /var/cache that are created for the unit.
LogsDirectory Directories below /var/log that are created for the unit.
ConfigurationDirectory Directories below /etc that are created for the unit.
RuntimeDirectoryMode The file mode of RuntimeDirectory=.
StateDirectoryMode The file mode of StateDirectory=.
CacheDirectoryMode The file mode of CacheDirectory=.
LogsDirectoryMode The file mode of LogsDirectory=.
ConfigurationDirectoryMode The file mode of ConfigurationDirectory=.
RuntimeDirectoryPreserve Keeps RuntimeDirectory= when the unit stops, or over restarts.
TimeoutCleanSec How long "systemctl clean" may take.
LoadCredential Secrets that are read from files and given to the unit alone.
LoadCredentialEncrypted Like LoadCredential=, from encrypted files.
SetCredential Data that the unit gets as a credential.
SetCredentialEncrypted Like SetCredential=, with encrypted data.
TimerSlackNSec Timer slack of the processes.
KeyringMode The kernel keyring of the processes.
IgnoreSIGPIPE Processes begin with SIGPIPE ignored.
Personality The architecture that uname(2) reports.
`;

const LIMITS = `
LimitCPU CPU time of a process.
LimitFSIZE Size of a file that a process writes.
LimitDATA Size of a process's data.
LimitSTACK Size of the stack.
LimitCORE Size of a core dump.
LimitRSS Has no effect on Linux.
LimitNOFILE Open file descriptors of a process, as soft:hard.
LimitAS Address space of a process.
LimitNPROC Processes of the user.
LimitMEMLOCK Memory that a process can lock.
LimitLOCKS Has no effect on Linux.
LimitSIGPENDING Queued signals of the user.
LimitMSGQUEUE Bytes in the user's message queues.
LimitNICE How far processes can raise their priority.
LimitRTPRIO The highest realtime priority.
LimitRTTIME CPU time that a realtime process may use without blocking.
`;

const SANDBOX = `
CapabilityBoundingSet The capability bounding set. A ~ prefix inverts the list.
AmbientCapabilities Capabilities granted to processes that do not run as root.
SecureBits Secure bits of the processes; see capabilities(7).
NoNewPrivileges Prevents gaining privileges through execve(2), for example by setuid.
ProtectSystem Makes /usr and /boot read-only; full also /etc, strict everything.
ProtectHome Hides home directories, or makes them read-only.
ProtectHostname The host name cannot be changed.
ProtectClock The clock cannot be set.
ProtectKernelTunables Makes kernel tunables in /proc and /sys read-only.
ProtectKernelModules Kernel modules cannot be loaded.
ProtectKernelLogs The kernel's log cannot be read.
ProtectControlGroups /sys/fs/cgroup is read-only.
ProtectProc Hides other users' processes in /proc.
ProcSubset pid hides everything in /proc except process directories.
PrivateTmp Gives the unit a /tmp and /var/tmp of its own.
PrivateDevices Gives the unit a /dev without physical devices.
PrivateNetwork Gives the unit nothing but a loopback device.
PrivateIPC Gives the unit IPC objects of its own.
PrivateUsers Maps all users but its own and root to nobody.
PrivateMounts Gives the unit a private mount namespace.
MountFlags Mount propagation of the unit's mount namespace.
ReadWritePaths Paths that stay writable. A - prefix ignores a missing path.
ReadOnlyPaths Paths that are read-only.
InaccessiblePaths Paths that the unit cannot access.
ReadWriteDirectories Old name of ReadWritePaths=.
ReadOnlyDirectories Old name of ReadOnlyPaths=.
InaccessibleDirectories Old name of InaccessiblePaths=.
ExecPaths Paths from which programs can be executed.
NoExecPaths Paths from which programs cannot be executed.
ExecSearchPath Search path for commands without an absolute path.
BindPaths Bind mounts for the unit: source:destination.
BindReadOnlyPaths Read-only bind mounts for the unit.
TemporaryFileSystem Mounts an empty tmpfs at each of these paths.
NetworkNamespacePath Joins the network namespace at this path.
IPCNamespacePath Joins the IPC namespace at this path.
RestrictAddressFamilies Allowed socket address families. A ~ prefix inverts the list.
RestrictFileSystems The types of file systems that can be used.
RestrictNamespaces Forbids creating namespaces, or lists the allowed types.
RestrictRealtime Forbids realtime scheduling.
RestrictSUIDSGID Forbids creating setuid and setgid files.
RemoveIPC Removes the user's IPC objects when the unit stops.
LockPersonality The execution domain cannot be changed.
MemoryDenyWriteExecute Memory cannot be writable and executable.
SystemCallFilter Allowed system calls, by name or @group. A ~ prefix inverts the list.
SystemCallErrorNumber Error that filtered system calls return instead of killing the process.
SystemCallArchitectures Allowed system call architectures; native is the machine's own.
SystemCallLog System calls that are logged.
SELinuxContext The SELinux context of the processes.
AppArmorProfile The AppArmor profile of the processes.
SmackProcessLabel The SMACK label of the processes.
`;

const RESOURCES = `
Slice The slice that contains the unit.
CPUAccounting Counts CPU time.
CPUWeight Relative CPU weight, 1 to 10000; 100 by default.
StartupCPUWeight CPUWeight= during boot and shutdown.
CPUQuota Maximum CPU time, as a percentage of one CPU.
CPUQuotaPeriodSec The time over which CPUQuota= is measured.
AllowedCPUs The CPUs that the unit may use.
StartupAllowedCPUs AllowedCPUs= during boot and shutdown.
AllowedMemoryNodes The memory nodes that the unit may use.
StartupAllowedMemoryNodes AllowedMemoryNodes= during boot and shutdown.
MemoryAccounting Counts memory.
MemoryMin Memory that is never reclaimed.
MemoryLow Memory that is reclaimed only if no unprotected memory is available.
DefaultMemoryMin Default MemoryMin= of child units.
DefaultMemoryLow Default MemoryLow= of child units.
MemoryHigh Soft memory limit: above it, the unit is throttled and its memory is reclaimed.
MemoryMax Hard memory limit: above it, the OOM killer runs in the unit.
MemorySwapMax Maximum swap usage.
TasksAccounting Counts processes and threads.
TasksMax Maximum number of processes and threads.
IOAccounting Counts I/O.
IOWeight Relative I/O weight, 1 to 10000.
StartupIOWeight IOWeight= during boot and shutdown.
IODeviceWeight IOWeight= for one device.
IOReadBandwidthMax Maximum bytes read per second from a device.
IOWriteBandwidthMax Maximum bytes written per second to a device.
IOReadIOPSMax Maximum reads per second from a device.
IOWriteIOPSMax Maximum writes per second to a device.
IODeviceLatencyTargetSec Target average I/O latency for a device.
BlockIOAccounting Counts I/O, with cgroup v1.
BlockIOWeight Share of I/O, with cgroup v1.
StartupBlockIOWeight BlockIOWeight= during boot and shutdown.
IPAccounting Counts network traffic.
IPAddressAllow Addresses that the unit may talk to.
IPAddressDeny Addresses that the unit may not communicate with; any matches all.
IPIngressFilterPath BPF programs that filter incoming packets.
IPEgressFilterPath BPF programs that filter outgoing packets.
BPFProgram A BPF program and where it is attached.
SocketBindAllow Ports that the unit may bind.
SocketBindDeny Ports that the unit may not bind.
RestrictNetworkInterfaces Network interfaces that the unit may use.
DeviceAllow A device that the unit may use, with r, w and m.
DevicePolicy auto, closed (DeviceAllow= plus standard pseudo devices) or strict (only DeviceAllow=).
Delegate Delegates the cgroup subtree to the unit.
DisableControllers Controllers to disable for child cgroups.
ManagedOOMSwap Whether systemd-oomd kills here when swap runs out.
ManagedOOMMemoryPressure Whether systemd-oomd kills this unit's cgroups under memory pressure.
ManagedOOMMemoryPressureLimit Memory pressure threshold for systemd-oomd.
ManagedOOMPreference Whether systemd-oomd avoids this unit.
`;

const SOCKET = `
ListenStream Stream socket address: a port, address:port, path or @name.
ListenDatagram Datagram socket address.
ListenSequentialPacket Sequential packet socket address (Unix sockets only).
ListenFIFO A named pipe.
ListenNetlink A netlink family and group.
ListenSpecial A special file.
ListenMessageQueue A POSIX message queue.
ListenUSBFunction A USB function.
Accept Starts an instance of the service for each connection.
Service The service to activate; by default, the one with the same name.
SocketProtocol udplite or sctp.
BindIPv6Only Whether IPv6 sockets also accept IPv4.
BindToDevice The network interface to bind to.
Backlog Maximum number of pending connections.
SocketUser The owner of the socket's file.
SocketGroup The group of the socket's file.
SocketMode The mode of the socket's file.
DirectoryMode The mode of directories that are created.
MaxConnections With Accept=yes, the maximum number of concurrent instances.
MaxConnectionsPerSource With Accept=yes, the maximum number of connections per source address.
KeepAlive Sends keep-alive packets.
KeepAliveTimeSec Idle time before keep-alive probes start.
KeepAliveIntervalSec Interval between keep-alive probes.
KeepAliveProbes Number of unanswered probes after which the connection is dropped.
DeferAcceptSec Wakes the service only when there is data, or after this time.
NoDelay Sets TCP_NODELAY.
FreeBind Binds addresses that the machine does not have yet.
Transparent Sets IP_TRANSPARENT.
Broadcast Allows sending broadcast datagrams.
ReusePort Sets SO_REUSEPORT, so that several sockets can bind the port.
PassCredentials Receives the sender's credentials with each message.
PassSecurity Receives the sender's security context with each message.
PassPacketInfo Receives per-packet metadata, such as the destination address.
Timestamping Receives the arrival time of each packet.
Socket.Priority The priority of packets.
Swap.Priority The priority among swap devices; the highest is used first.
IPTOS The type of service of packets.
IPTTL Time to live (hop limit) of packets.
Mark The firewall mark of packets.
TCPCongestion The TCP congestion control algorithm.
ReceiveBuffer The size of the receive buffer.
SendBuffer The size of the send buffer.
PipeSize The size of the pipe.
MessageQueueMaxMessages Maximum number of messages in the queue.
MessageQueueMessageSize Maximum message size of the queue.
Symlinks Links to the socket's file.
RemoveOnStop Removes files when the unit stops.
FlushPending Discards pending data when the service stops.
Writable Opens the special file for writing, too.
FileDescriptorName The name by which the service finds the socket.
TriggerLimitIntervalSec The time in which TriggerLimitBurst= activations are allowed.
TriggerLimitBurst How many activations are allowed in TriggerLimitIntervalSec=.
ExecStopPre Commands to run before the sockets are closed.
SmackLabel The SMACK label of the file.
SmackLabelIPIn The SMACK label of incoming packets.
SmackLabelIPOut The SMACK label of outgoing packets.
SELinuxContextFromNet Takes the SELinux context from the network.
`;

const OTHERS = `
Mount.What The device, path or network share to mount.
Swap.What The device or file to swap to.
Where The mount point. The unit must be named after it.
Mount.Type The type of the file system.
Options Comma-separated mount or swap options.
SloppyOptions Ignores options that the file system does not know.
LazyUnmount Detaches the mount immediately, and cleans up when it is no longer busy.
ForceUnmount Forces the unmount, for example if an NFS server is unreachable.
ReadWriteOnly Fails rather than mount read-only.
ExtraOptions Options of the automount.
TimeoutIdleSec Unmounts after this time without use.
OnCalendar When to elapse, as "Mon..Fri 9:00" or "daily".
OnActiveSec Elapses this long after the timer was started.
OnBootSec Elapses this long after boot.
OnStartupSec Elapses this long after the manager was started.
OnUnitActiveSec Elapses this long after the unit was last started.
OnUnitInactiveSec Elapses this long after the unit last stopped.
OnClockChange Elapses when the clock is set.
OnTimezoneChange Elapses when the time zone changes.
Persistent Catches up on a run that was missed while the machine was off.
WakeSystem Wakes the machine from sleep.
RemainAfterElapse Stays loaded when it will not elapse again.
FixedRandomDelay Uses the same random delay each time.
AccuracySec Timer accuracy; a larger window lets wake-ups be coalesced.
RandomizedDelaySec Maximum random delay.
Unit The unit to start; the service of the same name by default.
PathExists Starts the unit while this path exists.
PathExistsGlob Starts the unit while something matches this pattern.
PathChanged Starts the unit when this file was written and closed.
PathModified Starts the unit on every write to this file.
DirectoryNotEmpty Starts the unit while this directory is not empty.
MakeDirectory Creates the watched directory.
MachineID Runs only on the machine with this ID.
MachineMetadata Runs only on machines with this key=value.
MachineOf Runs where this unit runs.
X-Fleet.Conflicts Does not run on a machine with a unit that matches these globs.
Replaces Evicts the matching unit from its machine and runs there.
Global Runs on every machine.
CPU CPU that the scheduler reserves, such as 0.25 or 2.
Memory Memory that the scheduler reserves.
Tasks Number of tasks that the scheduler reserves.
X-Fleet.Priority Scheduling priority. Units with lower priority are preempted first.
X-Flotilla.Priority Scheduling priority. Units with lower priority are preempted first.
Affinity Prefers machines with this metadata: KEY=VALUE [WEIGHT]. A negative weight avoids them.
Spread The metadata key over whose values instances are spread.
X-Flotilla.Service Name to register for service discovery while the unit runs.
Port Port to register for service discovery.
Protocol tcp or udp.
X-Flotilla.ServiceConfig NAME=VALUE to publish with the service, such as a connection string. \${HOST} and \${PORT} stand for its address.
WhenCutOff Behaviour on a partitioned machine: keep leaves the unit running; stop stops it before it starts elsewhere.
X-Flotilla.Rebalance yes spreads the instances of a template again once a machine has returned; no never does. The default is yes only for Compose services with a health check.
X-Flotilla.Sticky yes keeps the unit on its first machine, also while that is down, until flotilla volume move --unit; no allows it to leave its local data behind.
X-Flotilla.Machine Names of the only machines that may run the unit.
X-Flotilla.Secret A secret of the cluster that the unit receives: NAME[,type=credential|mount|env][,target=…][,uid=…][,gid=…][,mode=…].
X-Flotilla.Config A config file of the cluster that the unit receives, with the options of Secret=.
X-Flotilla.Ingress Serves the unit on ports 80 and 443: HOST[/PATH] PORT [tls=auto|acme|internal|off] [cert=SECRET] [key=SECRET] [strip=yes] [redirect=URL] [basic-auth=SECRET] [allow=CIDR,…], and more.
X-Flotilla.Store Gives the container an etcd endpoint and credentials, in FLOTILLA_STORE_URL, _USER and _PASSWORD. Units with the same name share their keys.
X-Flotilla.VolumePolicy Protects one volume of the unit: VOLUME [snapshots=yes] [standby=yes] [max-loss=TIME] [backup=none|snapshot|dump|stop|live] [backup-command=…] [backup-schedule=…].
X-Flotilla.WaitFor Delays the start until another unit, on any machine, meets a condition: UNIT [started|healthy|completed] [optional].
AutoscaleMin Smallest number of instances of an autoscaled template. Default: 1.
AutoscaleMax Largest number of instances. It turns autoscaling on.
AutoscaleCPU Target for the instances' average CPU use, in percent of CPU=, or else of CPUQuota=.
AutoscaleMemory Target for the instances' average memory use, in percent of Memory=, or else of MemoryMax=.
AutoscaleInterval Time between two samples of the load. Default: 15s.
AutoscaleUpWindow How long the load must be high before instances are added. Default: 30s.
AutoscaleDownWindow How long the load must be low before instances are removed. Default: 5min.
X-Health.HTTP Liveness probe: PORT/PATH must return a status below 400, or the unit is restarted.
X-Health.TCP Liveness probe: the port must accept connections, or the unit is restarted.
X-Health.Exec Liveness probe: the command must succeed, or the unit is restarted.
StartHTTP Startup probe: PORT/PATH must return a status below 400 before other probes run.
StartTCP Startup probe: the port must accept connections before other probes run.
StartExec Startup probe: the command must succeed before other probes run.
ReadyHTTP Readiness probe: PORT/PATH must return a status below 400, or the unit is removed from discovery.
ReadyTCP Readiness probe: the port must accept connections, or the unit is removed from discovery.
ReadyExec Readiness probe: the command must succeed, or the unit is removed from discovery.
X-Health.Interval Interval between health checks.
X-Health.Timeout Timeout for each probe.
X-Health.Failures Number of consecutive failures after which a probe counts as failed.
X-Health.Start Grace period after the start, during which failures do not count.
`;

const DOCS: ReadonlyMap<string, string> = new Map(
  [UNIT, SERVICE, PROCESS, LIMITS, SANDBOX, RESOURCES, SOCKET, OTHERS]
    .flatMap((lines) => lines.trim().split("\n"))
    .map((line) => [line.slice(0, line.indexOf(" ")), line.slice(line.indexOf(" ") + 1)]),
);

/**
 * Returns a one-line description of a key.
 *
 * @example
 * ```ts
 * describeKey("Service", "RestartSec"); // "Delay before an automatic restart."
 * ```
 */
export function describeKey(section: string, key: string): string | undefined {
  const name = key.startsWith("Assert") ? `Condition${key.slice(6)}` : key;
  return DOCS.get(`${section}.${name}`) ?? DOCS.get(name);
}

/** The manual page of each section. */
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
 * Returns the manual page that documents a key, or undefined if there is none.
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
