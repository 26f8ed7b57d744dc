/** The files of a machine's proxy. All but the log are on tmpfs. */
export interface ProxyPaths {
  /** Written by flotillad and readable by Caddy. Only `watchdog` in it has keys. */
  readonly shared: string;
  /** A link to this machine's Caddy. */
  readonly program: string;
  /** The configuration with which Caddy starts: the admin endpoint and nothing else. */
  readonly bootstrap: string;
  readonly backends: string;
  readonly gates: string;
  /** The files of `ProxyWatchdog`, mode 0700. */
  readonly watchdog: string;
  /** Caddy's own directory, mode 0700. */
  readonly home: string;
  readonly adminSocket: string;
  /** The directory of the access log, if the unit has `LogsDirectory=`. */
  readonly logs: string;
}

/** The paths for a machine ID. */
export function proxyPaths(machineId: string): ProxyPaths {
  const shared = `/run/flotilla-ingress-${machineId}`;
  const home = `/run/flotilla-caddy-${machineId}`;
  return {
    shared,
    program: `${shared}/caddy`,
    bootstrap: `${shared}/bootstrap.json`,
    backends: `${shared}/backends`,
    gates: `${shared}/gates`,
    watchdog: `${shared}/watchdog`,
    home,
    adminSocket: `${home}/admin.sock`,
    logs: `/var/log/flotilla-caddy-${machineId}`,
  };
}

/** The file of the global unit that runs Caddy. */
export function caddyUnit(): string {
  const { program, bootstrap, home, logs } = proxyPaths("%m");
  return `# Flotilla creates this unit while another one declares Ingress=, and removes it afterwards.
[Unit]
Description=Ingress proxy (Caddy)
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=${program} run --config ${bootstrap}
Environment=HOME=${home} XDG_CONFIG_HOME=${home} XDG_DATA_HOME=${home}
RuntimeDirectory=${home.slice("/run/".length)}
RuntimeDirectoryMode=0700
LogsDirectory=${logs.slice("/var/log/".length)}
LogsDirectoryMode=0700
DynamicUser=yes
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
Restart=always
RestartSec=500ms
TimeoutStopSec=5s

[X-Fleet]
Global=true
MachineMetadata=flotilla.ingress=yes
`;
}
