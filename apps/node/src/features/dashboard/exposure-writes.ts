// Browsers keep a login for its origin, and a link leads there. Once the dashboard leaves a host name,
// another route's page could read both. So they end together with the name.
import type { RequestOp } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { refuseUnreadable, unreadableOfUnit } from "../../state/view/unreadable.js";
import {
  deleteOp,
  desireOp,
  destroyOps,
  FENCED_ATTEMPTS,
  type Fence,
  type Fencing,
  putOp,
  unchanged,
  unitHash,
} from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import type { FeatureContext } from "../feature.js";
import { dashboardHost } from "./address.js";
import { PROXY_RECORD } from "./records.js";

type WriteOptions = Pick<FeatureContext, "store" | "keys" | "view">;

/** One attempt to change the dashboard's route or proxy. */
interface Change {
  readonly writes: readonly RequestOp[];
  readonly fence: Fence | undefined;
  readonly revokesLogins: boolean;
}

/** Stores the dashboard's route in ingress. Returns the host name that it replaces; see {@link replace}. */
export function putRoute(
  unit: { readonly host: string; readonly content: string; readonly fencing: Fencing },
  options: WriteOptions,
): Promise<string | undefined> {
  const { keys, view } = options;
  const { host, content, fencing } = unit;
  const record = encodeRecord("unit", { content, hash: unitHash(content) });
  return replace(host, options, () => {
    refuseUnreadable(unreadableOfUnit(view, DASHBOARD_UNIT));
    const writes = [
      putOp(keys.unit(DASHBOARD_UNIT), record),
      desireOp(options, DASHBOARD_UNIT, "inactive"),
      deleteOp(proxyKey(options)),
    ];
    return { writes, fence: fencing() };
  });
}

/** Stores the user's own proxy. Returns the host name that it replaces; see {@link replace}. */
export function putOwnProxy(
  proxy: Records["dashboardProxy"],
  fencing: Fencing,
  options: WriteOptions,
): Promise<string | undefined> {
  const writes = [
    putOp(proxyKey(options), encodeRecord("dashboardProxy", proxy)),
    ...destroyOps(options.keys, DASHBOARD_UNIT),
  ];
  return replace(proxy.host, options, () => ({ writes, fence: fencing() }));
}

/** Removes the route or the proxy, even a damaged one, and revokes all logins. Does nothing if there is none. */
export async function removeExposure(options: WriteOptions): Promise<void> {
  const { keys, view } = options;
  await view.refresh();
  if (unitRevision(view) === 0 && proxyRevision(view) === 0) return;
  const writes = [...destroyOps(keys, DASHBOARD_UNIT), deleteOp(proxyKey(options))];
  await commit(options, () => ({ writes, fence: undefined, revokesLogins: true }));
}

/** Gives the dashboard a host name. If that replaces another one, revokes all logins and returns that name. */
async function replace(
  host: string,
  options: WriteOptions,
  plan: () => Omit<Change, "revokesLogins">,
): Promise<string | undefined> {
  let replaced: string | undefined;
  await commit(options, () => {
    const earlier = dashboardHost(options.view);
    replaced = earlier === host ? undefined : earlier;
    return { ...plan(), revokesLogins: replaced !== undefined };
  });
  return replaced;
}

/** Writes the change that `plan` derives from the view, and plans again if the view was behind. */
async function commit(options: WriteOptions, plan: () => Change): Promise<void> {
  const { store, keys, view } = options;
  for (let attempt = 1; attempt <= FENCED_ATTEMPTS; attempt++) {
    const { writes, fence, revokesLogins } = plan();
    const compare = [
      unchanged(keys.unit(DASHBOARD_UNIT), unitRevision(view)),
      unchanged(proxyKey(options), proxyRevision(view)),
      ...(fence ? [fence.compare] : []),
    ];
    const change = [...writes, ...(fence ? [fence.write] : [])];

    // The revocations that do not fit go first, so that a crash leaves no login without its name.
    const revocations = revokesLogins ? loginDeletions(options, view.revision) : [];
    const room = txnOpsMax(store) - change.length;
    await writeAll(revocations.slice(room), options);

    const success = [...change, ...revocations.slice(0, room)];
    const { succeeded, revision } = await store.txn({ compare, success });
    await view.reaches(revision);
    if (!succeeded) continue;

    // Some may have been made meanwhile. A condition against that would let any reader delay the change.
    if (revokesLogins) await writeAll(loginDeletions(options, revision), options);
    return;
  }
  throw changedConcurrently();
}

/** Returns the error for a request that has lost to another one. */
export function changedConcurrently(): NodeError {
  return new NodeError("unit-differs", "the dashboard's host name is being changed concurrently", {
    reason: "contention",
    hint: "try again",
  });
}

/** Returns the revision of the dashboard's unit, or 0 if it does not exist. */
function unitRevision(view: ClusterView): number {
  const unit = view.lookup("unit", DASHBOARD_UNIT);
  return unit.type === "absent" ? 0 : unit.record.modRevision;
}

/** Returns the revision of the record of the user's own proxy, or 0 if it does not exist. */
function proxyRevision(view: ClusterView): number {
  const proxy = view.lookup("dashboardProxy", PROXY_RECORD);
  return proxy.type === "absent" ? 0 : proxy.record.modRevision;
}

function proxyKey({ keys }: WriteOptions): string {
  return keys.of("dashboardProxy", PROXY_RECORD);
}

/** Returns the deletions of the links and logins that were made up to a revision. */
function loginDeletions({ keys, view }: WriteOptions, revision: number): RequestOp[] {
  return [...view.tokens]
    .filter(([, { value, modRevision }]) => value.login !== undefined && modRevision <= revision)
    .map(([id]) => deleteOp(keys.token(id)));
}

async function writeAll(writes: readonly RequestOp[], options: WriteOptions): Promise<void> {
  const { store, view } = options;
  const batchSize = txnOpsMax(store);
  for (let start = 0; start < writes.length; start += batchSize) {
    const success = writes.slice(start, start + batchSize);
    const { revision } = await store.txn({ compare: [], success });
    await view.reaches(revision);
  }
}
