import type { PostUnderlayInvitation, UnderlayInvitation } from "@flotilla/client";
import { hasCapability, sleep } from "@flotilla/internal";
import { allocateUnderlayAddress, UNDERLAY_PORT } from "@flotilla/network/internal";
import { NEEDS_WIREGUARD } from "../../agent/underlay/machine-underlay.js";
import { NodeError } from "../../errors.js";
import { isDistant } from "../../state/membership/distant.js";
import { isTrial } from "../../state/membership/trial.js";
import { encodeRecord, type Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import { machineRemoved } from "../membership/index.js";
import { usedNetworks } from "../network/index.js";
import { INVITATION, REQUEST, type UnderlayRequest } from "./messages.js";
import { isRoutable, underlayStateOf } from "./state.js";

type Context = Pick<FeatureContext, "store" | "keys" | "view">;

/** Each conflict means that another invitation has succeeded. */
const ATTEMPTS_MAX = 20;
/** How long the running machines may take to publish their keys. */
const KEYS_MS = 15_000;
const POLL_MS = 100;

/** Records a machine's place in the underlay, and returns it once the running machines have keys. */
export async function invite(
  context: Context,
  body: PostUnderlayInvitation,
  signal: AbortSignal,
): Promise<UnderlayInvitation> {
  const { view } = context;
  const request = REQUEST.decode(body.request);
  if (request === undefined) {
    throw new NodeError("bad-request", "request: it is incomplete or mistyped", {
      hint: "give the line that `flotillad underlay-request` prints on the new machine",
    });
  }
  const { machineId: id, publicKey } = request;
  const { address } = await writeLink(context, request, body, signal);

  const deadline = performance.now() + KEYS_MS;
  while (withoutKey(view).length > 0 && performance.now() < deadline) {
    await sleep(POLL_MS, signal);
    signal.throwIfAborted();
  }
  const lacking = withoutKey(view).join(", ");
  const state = underlayStateOf(view, id);
  if (lacking === "" && state !== undefined) {
    const invitation = INVITATION.encode({ publicKey, state });
    return { id, address, port: UNDERLAY_PORT, invitation };
  }
  if (view.isAbsent("member", id)) await withdraw(context, id, signal);
  if (lacking === "") throw refusal("its invitation was withdrawn", "repeat the command");
  throw refusal(`WireGuard is missing on ${lacking}`, `on ${lacking}, ${NEEDS_WIREGUARD}`);
}

/** Deletes the place of a machine that has not joined. */
export async function withdraw(
  { store, keys, view }: Context,
  id: string,
  signal: AbortSignal,
): Promise<void> {
  await view.refresh({ signal });
  const member = view.lookup("member", id);
  if (member.type === "absent") {
    const success = [deleteOp(keys.of("underlayLink", id))];
    const result = await store.txn({ compare: [member.unchanged], success }, { signal });
    if (result.succeeded) return await view.reaches(result.revision, signal);
  }
  throw new NodeError("membership-conflict", `machine ${id} has already joined`, {
    hint: `run flotilla machine remove ${id}`,
  });
}

async function writeLink(
  { store, keys, view }: Context,
  request: UnderlayRequest,
  body: PostUnderlayInvitation,
  signal: AbortSignal,
): Promise<Records["underlayLink"]> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    await view.refresh({ signal });
    checkCluster(view);
    const link = linkFor(view, request, body, Date.now());
    const put = putOp(
      keys.of("underlayLink", request.machineId),
      encodeRecord("underlayLink", link),
    );
    const compare = view.noneNewer("underlayLink", "member");
    const { succeeded, revision } = await store.txn({ compare, success: [put] }, { signal });
    if (!succeeded) continue;
    await view.reaches(revision, signal);
    return link;
  }
  throw new NodeError(
    "store-unavailable",
    "cannot invite the machine: too many concurrent changes",
  );
}

/** Throws if a machine of the cluster could not take part in the underlay. */
function checkCluster(view: ClusterView): void {
  if (isTrial(view)) {
    throw refusal("this cluster is a trial restore", "run flotilla backup resume first");
  }
  if (!view.canReadAll("underlayLink", "member")) {
    throw refusal("a record of another machine is unreadable", "run flotilla doctor");
  }
  for (const { value: machine } of view.machines.values()) {
    const { name, ip } = machine;
    if (!isRoutable(ip)) {
      const hint = `repeat the set-up of ${name} with its IPv4 address on the network as --public-ip`;
      throw refusal(`${name} has the address ${ip}`, hint);
    }
    if (!hasCapability(machine, "underlay")) {
      throw refusal(`${name} runs a release without that ability`, "run flotilla update first");
    }
  }
}

/** Returns a machine's record. Throws if it cannot have one, or not this one. */
export function linkFor(
  view: Pick<ClusterView, "records" | "units" | "versionOf">,
  { machineId: id, publicKey, routes, localEndpoint }: UnderlayRequest,
  { endpoint, clusterEndpoints }: Omit<PostUnderlayInvitation, "request">,
  now: number,
): Records["underlayLink"] {
  const { member, underlayLink, underlayKey } = view.records;
  const known = member.get(id)?.value;
  const old = underlayLink.get(id)?.value;
  if (known?.removed || known?.removing) throw machineRemoved(known);
  if (known !== undefined)
    checkSamePlace(known, old?.publicKey ?? publicKey, { publicKey, endpoint });
  const keyOwner = [...underlayLink, ...underlayKey].find(
    ([other, { value }]) => other !== id && value.publicKey === publicKey,
  );
  if (keyOwner !== undefined) {
    const hint = "its data directory is a copy; move it aside (it may hold volumes)";
    throw refusal(`it has the key of machine ${keyOwner[0]}`, hint);
  }

  const members = [...member.values()]
    .flatMap(({ value }) => (value.removed ? [] : value.ip))
    .filter(isRoutable);
  const taken = [...underlayLink.values()].map(({ value }) => value.address);
  const used = [...routes, ...usedNetworks(view), ...members.map((ip) => `${ip}/32`)];
  const address = known?.ip ?? old?.address ?? allocateUnderlayAddress(used, taken);
  if (address === undefined) {
    const hint = "remove a wide route, such as one to 10.0.0.0/8, on it or on another machine";
    throw refusal("every private network that the tunnel could use is taken", hint);
  }
  if (localEndpoint !== undefined && members.includes(localEndpoint)) {
    const hint = "give one of the two another address in its own network";
    throw refusal(`another machine of the cluster also has its address ${localEndpoint}`, hint);
  }
  const place = endpoint === undefined ? { ...(localEndpoint && { localEndpoint }) } : { endpoint };
  return {
    address,
    publicKey,
    ...place,
    ...(clusterEndpoints && { clusterEndpoints }),
    ...(old?.hasStaleRoutes && { hasStaleRoutes: true }),
    invitedAt: now,
  };
}

/** A member may get new endpoints. Its key and its kind of place decide its rights, so they stay. */
function checkSamePlace(
  { name, distant }: Records["member"],
  knownKey: string,
  { publicKey, endpoint }: { readonly publicKey: string; readonly endpoint: string | undefined },
): void {
  const hint = `run flotilla machine remove ${name}, and add it again`;
  if (distant === undefined) throw refusal(`${name} has joined without it`, hint);
  if (knownKey !== publicKey) throw refusal(`${name} has joined with another key`, hint);
  if (distant.exposed === (endpoint !== undefined)) return;
  throw refusal(
    `${name} has joined ${distant.exposed ? "with a public address" : "from behind NAT"}`,
    hint,
  );
}

/** Returns the names of the running machines that have not published a key. */
function withoutKey(view: ClusterView): string[] {
  return [...view.machines]
    .filter(([id]) => !isDistant(view, id) && !view.records.underlayKey.has(id))
    .filter(([id, { value }]) => !value.handedOver && !view.records.member.get(id)?.value.removed)
    .map(([, { value }]) => value.name);
}

function refusal(reason: string, hint: string): NodeError {
  const message = `cannot connect the machine through a tunnel: ${reason}`;
  return new NodeError("membership-conflict", message, { hint });
}
