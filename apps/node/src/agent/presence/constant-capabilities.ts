// No code of this release checks for these capabilities, because they follow from a machine's role.
// They are still advertised: machines and commands of 0.7.0 check for them during a rolling update,
// and stored unit files require some as facts, such as `flotilla.host-pid=yes`.

const OF_EVERY_MACHINE: readonly string[] = [
  "checkpoints",
  "dashboard-access",
  "dashboard-proxy",
  "data-layer",
  "data-map",
  "docker-api",
  "docker-grants",
  "docker-volumes",
  "docker-writers",
  "host-config",
  "host-pid",
  "images",
  "in-place-changes",
  "ingress-options",
  "kept-identities",
  "live-capture",
  "live-conversion",
  "local-paths",
  "move-precopy",
  "network-addresses",
  "path-treatments",
  "route-holds",
  "standby",
  "standby-orphans",
  "variable-sets",
  "volume-imports",
  "volume-links",
  "volumes",
  "wait-for",
];

/** Of every machine that is not a worker, including one that uses an external etcd. */
const OF_EVERY_MANAGER: readonly string[] = [
  "alerts",
  "auto-update-settings",
  "declarations",
  "deployment-queue",
  "deployments",
  "folder-projects",
  "project-copies",
  "replacements",
  "restarts",
  "selection",
  "shared-data",
  "sources",
];

const WITH_CONTAINERS: readonly string[] = [
  "build-options",
  "context-cache",
  "partial-contexts",
  "quadlet-keys",
  "trust",
];

/** Adds the constant capabilities to those of a machine's features. The result is sorted, without duplicates. */
export function withConstantCapabilities(
  ofFeatures: readonly string[],
  { isWorker }: { readonly isWorker: boolean },
): string[] {
  const all = new Set([
    ...ofFeatures,
    ...OF_EVERY_MACHINE,
    ...(isWorker ? [] : OF_EVERY_MANAGER),
    ...(ofFeatures.includes("containers") ? WITH_CONTAINERS : []),
  ]);
  return [...all].sort();
}

/** Tells whether a capability is one of these, which no supported release lacks. */
export function isConstantCapability(name: string): boolean {
  return [OF_EVERY_MACHINE, OF_EVERY_MANAGER, WITH_CONTAINERS].some((names) =>
    names.includes(name),
  );
}
