import { ALARM_NAMES } from "../../alarms/alarm-state.js";
import type { Backend } from "../backend.js";
import { DISK_FULL } from "../services/maintenance-service.js";

/** How long a check waits for a quorum, milliseconds; etcd's own limit. */
const QUORUM_MS = 1_000;

const FIRST_KEY: Uint8Array = Uint8Array.of(0);

/** Returns the reason for a failure, or null if the check passes. */
type Check = (backend: Backend) => string | null | Promise<string | null>;

/**
 * etcd's `/livez` and `/readyz` checks. A full store (NOSPACE) is still live and ready for reads.
 */
const CHECKS = {
  data_corruption: ({ store }) => (store.alarms.has("corrupt") ? "alarm activated: CORRUPT" : null),
  serializable_read: ({ store }) => {
    store.shortRange({ key: FIRST_KEY, limit: 1, keysOnly: true, serializable: true });
    return null;
  },
  linearizable_read: async (backend) =>
    (await hasQuorum(backend)) ? null : "no response from a quorum",
  non_learner: ({ learner }) => (learner ? "the member is a learner" : null),
} as const satisfies Readonly<Record<string, Check>>;

type CheckName = keyof typeof CHECKS;

const PROBES: Readonly<Record<string, readonly CheckName[]>> = {
  "/livez": ["serializable_read"],
  "/readyz": ["data_corruption", "serializable_read", "linearizable_read", "non_learner"],
};

export interface HealthAnswer {
  readonly isHealthy: boolean;
  readonly type: string;
  readonly body: string;
}

/**
 * Answers `/health`, `/livez`, `/readyz` and single checks such as `/readyz/data_corruption`.
 * Returns null for other paths. `?exclude=` skips an alarm or check, `?serializable=true` makes
 * `/health` check only this member, and `?verbose` lists every check.
 */
export async function healthAnswer(backend: Backend, url: URL): Promise<HealthAnswer | null> {
  const { pathname, searchParams } = url;
  const excluded = new Set(searchParams.getAll("exclude"));
  if (pathname === "/health") {
    const reason = await unhealthyReason(
      backend,
      excluded,
      searchParams.get("serializable") === "true",
    );
    const isHealthy = reason === null;
    // etcd reports the reason only from 3.5 on.
    const why = isHealthy || backend.version.startsWith("3.4.") ? {} : { reason };
    const body = `${JSON.stringify({ health: String(isHealthy), ...why })}\n`;
    return { isHealthy, type: "application/json", body };
  }
  const names = checksAt(pathname)?.filter((name) => !excluded.has(name));
  return names === undefined ? null : await runChecks(backend, names, searchParams.has("verbose"));
}

async function runChecks(
  backend: Backend,
  names: readonly CheckName[],
  isVerbose: boolean,
): Promise<HealthAnswer> {
  let isHealthy = true;
  let details = "";
  for (const name of names) {
    const wrong = await CHECKS[name](backend);
    details += wrong === null ? `[+]${name} ok\n` : `[-]${name} failed: ${wrong}\n`;
    isHealthy &&= wrong === null;
  }
  const body = isHealthy ? `${isVerbose ? details : ""}ok\n` : details;
  return { isHealthy, type: "text/plain; charset=utf-8", body };
}

function checksAt(path: string): readonly CheckName[] | undefined {
  if (Object.hasOwn(PROBES, path)) return PROBES[path];
  const [, probe = "", name] = /^(\/\w+)\/(\w+)$/.exec(path) ?? [];
  const check = Object.hasOwn(PROBES, probe) && PROBES[probe]?.find((one) => one === name);
  return check ? [check] : undefined;
}

/** Returns why the member is unhealthy, or null if it is healthy. */
async function unhealthyReason(
  backend: Backend,
  excluded: ReadonlySet<string>,
  isLocal: boolean,
): Promise<string | null> {
  const alarms = backend.store.alarms.list().map(({ type }) => ALARM_NAMES[type]);
  const alarm = alarms.find((name) => !excluded.has(name));
  if (alarm !== undefined) return `ALARM ${alarm}`;
  // A full disk raises no cluster alarm, but is treated like NOSPACE.
  if (backend.log.status().diskFull === true && !excluded.has(ALARM_NAMES["no-space"])) {
    return DISK_FULL;
  }
  return isLocal || (await hasQuorum(backend)) ? null : "no response from a quorum";
}

async function hasQuorum({ log }: Backend): Promise<boolean> {
  return await log.readBarrier({ signal: AbortSignal.timeout(QUORUM_MS) }).then(
    () => true,
    () => false,
  );
}
