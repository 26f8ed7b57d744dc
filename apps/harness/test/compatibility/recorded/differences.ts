// Compares what a release has reported with what this checkout reports. New fields and entries are allowed.
import { withDeclaredSettings, withPlainPaths } from "./normalize.js";
import type { Observation } from "./observe.js";

/** The first of these fields identifies an element of a list, whose position may change. */
const IDENTITY = [
  "name",
  "id",
  "kind",
  "service",
  "unit",
  "reference",
  "digest",
  "revision",
  "host",
  "path",
  "address",
];

/** The paths of values that describe a running cluster, and so differ after each start. */
const VOLATILE: RegExp[] = [
  /^store \/skydns\//,
  /^store \/flotilla\/(engine|machines|states|schedule|failures|attachments|secret-managers)\b/,
  /^store \/flotilla\/(update-reports|standby-reports|alert-states|volume-leases|claim-fence)\b/,
  /^store \/flotilla\/ingress-(candidates|holders|proxies)\b/,
  /^store \/flotilla\.private\/event-times\//,
  /^api (cluster|machines \S+|members \S+|updates machines \S+) (version|capabilities)/,
  /^api (network|ingress) .*(attachments|backends) /,
  /^api units\S* (\S+ )?states /,
  /^api images \S+ units /,
  /^api autoscalers \S+ status /,
  /^api volumes \S+ standby (snapshotAt|lagMs)/,
  // The daemon measures the computer that runs the test.
  /^api machines \S+ capacity /,
  // The daemon renews these.
  /^store \/flotilla\/ingress-certificates\//,
  /^api ingress .*\bcertificates? /,
];

/** The paths of values that a migration changes or deletes. */
const MIGRATED: RegExp[] = [
  /flotilla-ingress-guard\.service/,
  /^store \/flotilla\/deployments\/\S+ (intent|failuresBefore|prepares)\b/,
  // After a job's revert, 0.4.0 still names the failed file here. Its `run` and its `finished` record must stay.
  /^store \/flotilla\/desired\/held-job@1\.service lastRun launch$/,
];

/** The paths of values that are not stored, and that this release derives in another way. */
const DERIVED: RegExp[] = [
  // The default network of builds.
  /^api build-settings network$/,
  // The default backup method in a folder.
  /^api backup-status items board\S* method$/,
];

/** The paths of values that belong to the old machines, which a restore of the cluster replaces. */
export const OF_MACHINES: RegExp[] = [
  /^(journals|api (machines|members|updates machines|network machines|volume-snapshots)) /,
  /^store \/flotilla\/(members|overrides|network-peers|roster|subnets|(volume|image)-copies)\//,
  / (machine|machines #\d+|machineName|engine|target|holder|mayRunOn #\d+)$/,
  /^(store \/flotilla\/volumes\/|api volumes )\S+ (id|epoch|standby)\b/,
  // The recording is a little later than the backup, and a restored cluster has a lineage of its own.
  /^(store \/flotilla\.private\/audit\/|api audit )/,
  /^store \/flotilla\/backup-(results\/|items\/\S+ since|settings\/cluster (lineage|since))/,
  /^api backup-status items \S+ bytes$/,
];

function identityOf(element: unknown): string {
  if (typeof element !== "object" || element === null) return "";
  const first = IDENTITY.map((field) => element[field]).find(Boolean) ?? "";
  // The name of a service is unique only in its network.
  return "network" in element ? `${first}.${element.network}` : `${first}`;
}

/** Labels each element of a list: by its identity, and among equal ones by its position. */
function labelled(list: unknown[]): [string, unknown][] {
  const counts = new Map<string, number>();
  return list.map((element) => {
    const identity = identityOf(element);
    const count = counts.get(identity) ?? 0;
    counts.set(identity, count + 1);
    return [`${identity}#${count}`, element];
  });
}

/** Yields each plain value with its path. The daemon deletes expired records, so they are left out. */
function* leaves(value: unknown, path: string, now: number): Generator<[string, unknown]> {
  if (typeof value !== "object" || value === null) {
    yield [path, value];
  } else if (Array.isArray(value)) {
    for (const [label, one] of labelled(value)) yield* leaves(one, `${path} ${label}`, now);
  } else if (!(value["expiresAt"] < now)) {
    for (const [name, one] of Object.entries(value))
      yield* leaves(one, `${path} ${name}`.trim(), now);
  }
}

/** Lists the recorded values that are missing or have changed, apart from those at `ignored` paths. */
export function differences(
  recorded: Observation,
  found: Observation,
  ignored: RegExp[] = [],
): string[] {
  const patterns = [...VOLATILE, ...MIGRATED, ...DERIVED, ...ignored];
  const values = new Map(leaves(withPlainPaths(withDeclaredSettings(found)), "", 0));
  return [...leaves(withPlainPaths(recorded), "", Date.now())]
    .filter(
      ([path, value]) => values.get(path) !== value && !patterns.some((one) => one.test(path)),
    )
    .map(
      ([path, value]) =>
        `${path}: ${JSON.stringify(value)} is now ${JSON.stringify(values.get(path))}`,
    );
}
