/**
 * What stops working if a machine loses a capability, as in a rollback:
 *
 * - `units`: only units, whose files require it.
 * - `records`: also stored settings or data, which a feature names in its `capabilityUsers`.
 * - `nothing`: each request checks for it, or it only describes the machine.
 */
type Dependants = "units" | "records" | "nothing";

/**
 * All that a machine can advertise in its record, besides its devices (`cdi/…`) and interfaces
 * (`parent.…`). Other releases and stored unit files have these names, so none may change. Check for
 * the capability that an operation needs, never for another one of the same release.
 */
export const CAPABILITIES = {
  /** Runs App Container images. */
  aci: "units",
  /** As a manager, sends alerts. */
  alerts: "records",
  /** As the leader, follows the cluster's setting for automatic updates. */
  "auto-update-settings": "records",
  /** Has restic, and makes backups. */
  backups: "records",
  /** Builds with named contexts and private networks. */
  "build-options": "nothing",
  /** Follows a rotation of the cluster's CA. */
  "ca-rotation": "records",
  /** Applies a container's device rules and cgroup namespace. */
  "cgroup-options": "units",
  /** Takes and restores checkpoints. */
  checkpoints: "records",
  /** Runs the confined units and builds of limited callers. */
  confinement: "units",
  /** Runs commands in a container after its start and before its stop. */
  "container-hooks": "units",
  /** Runs containers. */
  containers: "units",
  /** Keeps build contexts for later builds. */
  "context-cache": "nothing",
  /** Serves the dashboard under its host name. */
  "dashboard-access": "records",
  /** As a manager, serves the dashboard to the user's own proxy. */
  "dashboard-proxy": "records",
  /** Knows the data requests `check` and `quiesce`, and the fields `restore`, `spared` and `subpath`. */
  "data-layer": "records",
  /** Reports the places of data, and saves and restores a part of a volume by itself. */
  "data-map": "records",
  /** As a manager, keeps declarations. Earlier releases read the settings in the project's record. */
  declarations: "nothing",
  /** As a manager, keeps the queue of deployments, and knows `rerun`, `rm` and `kill`. */
  "deployment-queue": "records",
  /** As the leader, runs deployments. */
  deployments: "records",
  /** Serves Docker's API to containers. */
  "docker-api": "records",
  /** Runs its containers in a Docker Engine. */
  "docker-engine": "nothing",
  /** Applies an admin's grants of access to Docker's API. */
  "docker-grants": "records",
  /** Can tell which volumes its Docker has. */
  "docker-volumes": "nothing",
  /** Can ask its Docker which paths its containers write to. */
  "docker-writers": "nothing",
  /** As a manager, treats a folder of units as a project, and deploys it. */
  "folder-projects": "nothing",
  /** As a manager, accepts `forceRevert`. Earlier releases always revert. */
  "forced-reverts": "nothing",
  /** Has cgroup v2, whose freezer pauses containers. */
  freezer: "nothing",
  /** Accepts a service's declared `HostConfig` in a deployment. */
  "host-config": "nothing",
  /** Runs a container in the machine's PID namespace. */
  "host-pid": "units",
  /** Stores images. */
  images: "nothing",
  /** Honours inherited hashes, and so notices a change of a unit's text that restarts nothing. */
  "in-place-changes": "records",
  /** Can run Caddy. */
  ingress: "units",
  /** Knows the options of routes, and keeps an access log. */
  "ingress-options": "records",
  /** Gives containers the names and addresses that they had before a move from Docker. */
  "kept-identities": "nothing",
  /** As a manager, keeps the settings that a request does not name. */
  "kept-settings": "nothing",
  /** Knows the data requests `estimate`, `precopy` and `stop-workers`, and the backup method `freeze`. */
  "live-capture": "records",
  /** Copies a volume for its conversion while its units still run. */
  "live-conversion": "records",
  /** Mounts a project's local paths in place. Earlier releases mount their uploads. */
  "local-paths": "nothing",
  /** Runs a member of the store. It shows when a change of role is done. */
  manager: "nothing",
  /** Copies a volume for its move while its units still run. */
  "move-precopy": "records",
  /** Connects containers to the cluster's network. */
  network: "units",
  /** Knows subnets, MAC addresses and IPv6 ports. */
  "network-addresses": "records",
  /** Has no init for containers. The lack is advertised, so that earlier releases keep their units. */
  "no-container-init": "nothing",
  /** Reports when a build needs more of its context than the Dockerfile names. */
  "partial-contexts": "nothing",
  /** Stores the treatments of paths, notices edits, and relocates volumes. */
  "path-treatments": "nothing",
  /** Runs pods. */
  pods: "units",
  /** As the leader, creates and removes the machines of pools. */
  pools: "records",
  /** As a manager, keeps the units of a project's copy harmless. */
  "project-copies": "records",
  /** Loads the Quadlet keys for which release 0.5.0 refuses a file. */
  "quadlet-keys": "units",
  /** As the leader, starts extra instances and ends replacements. */
  replacements: "records",
  /** As the leader, carries out rolling restarts. */
  restarts: "records",
  /** Keeps a protected route closed while no instance declares it. */
  "route-holds": "records",
  /** Has a tmpfs, in which it gives secrets and configs to units. */
  secrets: "records",
  /** As a manager, accepts a request's `scope`, and lists the machines that services allow. */
  selection: "nothing",
  /** As a manager, leaves shared data out of checkpoints, and accepts `include` and `leaveOut`. */
  "shared-data": "nothing",
  /** Can keep volumes on btrfs. */
  snapshots: "records",
  /** As a manager, accepts the `source` of an `up`, and the `profiles` of a scope. */
  sources: "nothing",
  /** Keeps standby copies and, as the leader, chooses and promotes them. */
  standby: "records",
  /** Keeps a standby's data as an orphan if it may be the last copy. */
  "standby-orphans": "records",
  /** Gives containers access to the cluster's store. */
  store: "units",
  /** Has /root for `%h`, and pauses the writers of paths that begin with such a specifier. */
  "system-directories": "nothing",
  /** Verifies the signatures of images. */
  trust: "records",
  /** Was started from a slot, so `flotilla update` can update it. */
  updates: "nothing",
  /** Gives units the variables of a stored set. */
  "variable-sets": "units",
  /** Can turn a prepared directory into a volume. */
  "volume-imports": "nothing",
  /** Can use its own paths as volumes. */
  "volume-links": "records",
  /** Applies the mount options that `[X-Compose]` names, such as those of shares. */
  "volume-options": "units",
  /** Keeps named volumes, and honours `Sticky=`. */
  volumes: "records",
  /** Honours `WaitFor=`. */
  "wait-for": "units",
} as const satisfies Record<string, Dependants>;

/** The name of a capability. */
export type Capability = keyof typeof CAPABILITIES;

/** A machine's record, or its entry in the API's list. Only a machine that is up has either. */
export interface Advertiser {
  readonly capabilities?: readonly string[] | undefined;
}

/** Tells whether a machine advertises a capability. One that is down is undefined, and has none. */
export function hasCapability(machine: Advertiser | undefined, capability: Capability): boolean {
  return machine?.capabilities?.includes(capability) ?? false;
}

/** Tells whether all listed machines have a capability. The API lists none that is down. */
export function allUpHave(machines: readonly Advertiser[], capability: Capability): boolean {
  return machines.every((machine) => hasCapability(machine, capability));
}

/** Like {@link allUpHave}, for those of the machines that can run a deployment. */
export function allUpDeployersHave(
  machines: readonly Advertiser[],
  capability: Capability,
): boolean {
  const deployers = machines.filter((machine) => hasCapability(machine, "deployments"));
  return allUpHave(deployers, capability);
}
