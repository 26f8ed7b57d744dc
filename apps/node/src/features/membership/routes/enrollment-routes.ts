import type { KeyObject, X509Certificate } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { readLineage } from "@flotilla/kv/internal";
import { isLoopback } from "../../../address.js";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { type Authority, issueCertificate, parsePublicKey } from "../../../pki/authority.js";
import { keyFingerprint } from "../../../pki/fingerprint.js";
import { isSecretOf, type JoinTokenRecord } from "../../../pki/join-token.js";
import {
  CA_ROUTE,
  CHECK_IN_ROUTE,
  CheckInRequestSchema,
  type CheckInResponse,
  certificateHosts,
  FORMER_STORES_ROUTE,
  isSameAddresses,
  JOIN_ROUTE,
  type JoinRequest,
  JoinRequestSchema,
  type JoinResponse,
  type MachineAddresses,
} from "../../../pki/protocol.js";
import { type StoreAccess, sharedAccess } from "../../../pki/store-access.js";
import { generationOf } from "../../../pki/succession.js";
import { claimOf } from "../../../state/membership/identity.js";
import {
  decodeJoinToken,
  joinTokenKey,
  type MemberRecord,
  type Members,
} from "../../../state/membership/member-table.js";
import { managerAddresses } from "../../../state/membership/member-view.js";
import { moveSeat } from "../controller/addresses.js";
import {
  checkAddresses,
  checkMachineId,
  checkPromotion,
  checkTokenUnused,
  machineRemoved,
  roleForToken,
  uniqueName,
} from "../controller/admission.js";
import { checkDistantMove, distanceOf } from "../controller/distant.js";
import { storeRoleOf } from "../controller/seats.js";
import { listSeats, type MembershipContext } from "./context.js";

/** These routes are open to anyone who reaches the port, so their bodies are kept small. */
const BODY_BYTES_MAX = 8_192;

/** Adds the routes through which machines join and renew their certificates. */
export function enrollmentRoutes(router: Router, context: MembershipContext): void {
  const open = { anonymous: true };
  router
    .on(
      CA_ROUTE,
      async ({ response, signal }) => {
        const { certificate } = await context.authority();
        // Without a quorum this manager could not admit the machine, so another one should answer.
        await context.store.get(context.keys.cluster, { signal });
        sendJson(response, 200, { certificate, externalStore: context.storeMembers === undefined });
      },
      open,
    )
    .on(
      FORMER_STORES_ROUTE,
      async ({ response }) => {
        const lineage = await readLineage(context.directory.store);
        sendJson(response, 200, lineage?.formerClusterIds ?? []);
      },
      open,
    )
    .on(JOIN_ROUTE, async (call) => sendJson(call.response, 200, await join(context, call)), open)
    .on(
      CHECK_IN_ROUTE,
      async (call) => sendJson(call.response, 200, await checkIn(context, call)),
      open,
    );
}

async function join(context: MembershipContext, { request, signal }: Call): Promise<JoinResponse> {
  const body = checked(JoinRequestSchema, await readSmallJson(request));
  const authority = await context.authority();
  const { role: granted, poolMachine } = await validToken(context, body, signal);
  const { machineId: id, addresses } = body;
  const publicKey = parsePublicKey(body.publicKey);
  const fingerprint = keyFingerprint(publicKey);
  const admit = async (members: Members): Promise<MemberRecord> => {
    const known = members.get(id);
    if (known?.removed || known?.removing) throw machineRemoved(known);
    if (known !== undefined) {
      // A join that was interrupted is repeated with the same key.
      if (known.keyFingerprint === fingerprint && isSameAddresses(known, addresses)) return known;
      throw new NodeError(
        "duplicate-machine",
        `machine ID ${id} belongs to ${known.name} (${known.api})`,
        {
          hint: "move this data directory aside (it may hold volumes) and join again",
        },
      );
    }
    checkTokenUnused(members, poolMachine);
    checkMachineId(members, id);
    checkAddresses(members, id, addresses, isSourceOf(request));
    // Another manager may have just written the invitation.
    await context.view.reachesStore(signal);
    const distant = distanceOf(context.view, { id, addresses, source: sourceOf(request) });
    const now = Date.now();
    const seats = await listSeats(context, members, { signal });
    const record: MemberRecord = {
      name: uniqueName(members, poolMachine ?? body.name, body.mayRename && !poolMachine),
      role:
        distant && granted === "auto" ? "worker" : roleForToken(granted, { members, seats, now }),
      keyFingerprint: fingerprint,
      ...addresses,
      joinedAt: now,
      ...(poolMachine !== undefined && { poolMachine }),
      ...(distant && { distant }),
    };
    if (record.role === "manager") checkPromotion(members, record);
    const joiner = { id, name: record.name, role: record.role, tunnel: body.tunnel };
    for (const guard of context.joinGuards) await guard(joiner);
    return record;
  };
  const { members, record } = await context.table.update(id, admit, signal);
  const { name, role } = record;
  context.log.info({ machine: id, machineName: name, role, token: body.tokenId }, "machine joined");
  const { config } = context;
  return {
    name,
    role,
    certificate: await issueToMachine(context, authority, id, record, publicKey),
    managers: managerAddresses(members),
    options: {
      "cluster-id": config["cluster-id"],
      "key-prefix": config["key-prefix"],
      domain: config.domain,
      strategy: config.strategy,
      "certificate-lifetime": `${config["certificate-lifetime"] / 1_000}s`,
      // A v2 client picks any member of the store, so all managers must serve the API.
      ...(config["enable-v2"] && { "enable-v2": "true" }),
      ...(config["store-keep-revisions"] > 0 && {
        "store-keep-revisions": String(config["store-keep-revisions"]),
      }),
      ...(!config["store-share-credentials"] && { "store-share-credentials": "false" }),
    },
    ...accessOf(context),
  };
}

function accessOf({ config, storeMembers }: MembershipContext): { storeAccess?: StoreAccess } {
  return storeMembers === undefined ? { storeAccess: sharedAccess(config) } : {};
}

async function validToken(
  { store, keys }: MembershipContext,
  { tokenId, secret }: JoinRequest,
  signal: AbortSignal,
): Promise<JoinTokenRecord> {
  const stored = await store.get(joinTokenKey(keys, tokenId), { signal });
  const token = stored === null ? undefined : decodeJoinToken(stored.value);
  const hint = "create a new one on a manager: flotilla machine token";
  if (token === undefined || !isSecretOf(token, secret)) {
    throw new NodeError("unauthenticated", "the join token is unknown, revoked or expired", {
      hint,
    });
  }
  if (Date.now() < token.expiresAt) return token;
  const message = `the join token expired at ${new Date(token.expiresAt).toISOString()}`;
  throw new NodeError("unauthenticated", message, { hint });
}

async function checkIn(
  context: MembershipContext,
  { request, signal }: Call,
): Promise<CheckInResponse> {
  const presented = certificateOf(request);
  const { addresses, renew } = checked(CheckInRequestSchema, await readSmallJson(request));
  const authority = await context.authority();
  // The certificate may be expired or forged. Only its key counts, which the handshake has proved.
  const claim = claimOf(presented);
  const { members, record } = await context.table.update(
    claim.name,
    async (all) => {
      const known = all.get(claim.name);
      if (known === undefined || known.keyFingerprint !== claim.keyFingerprint) {
        throw new NodeError("unauthenticated", "the cluster has no record of this machine", {
          hint: "run `flotillad join TOKEN` with a token from `flotilla machine token`",
        });
      }
      if (known.removed) throw machineRemoved(known);
      if (isSameAddresses(known, addresses)) return known;
      checkDistantMove(known, addresses);
      checkMove(context, claim.name, known, addresses);
      checkAddresses(all, claim.name, addresses, isSourceOf(request));
      const moved = { id: claim.name, peerUrl: addresses.peerUrl };
      await moveSeat(context.storeMembers, all, moved, signal);
      return { ...known, ...addresses };
    },
    signal,
  );
  const seats = await listSeats(context, members, { signal });
  const part = storeRoleOf(seats, claim.name);
  // A demoted manager keeps its certificate while it has a vote: the peer port would refuse the new one.
  const stays = record.role === "worker" && (part.store === "voter" || record.removing === true);
  if (stays) throw new NodeError("store-unavailable", `${record.name} is still leaving the store`);
  const isCurrent =
    claim.kind === "machine" &&
    claim.role === record.role &&
    claim.generation >= generationOf(authority.certificate) &&
    !renew;
  return {
    role: record.role,
    ...(isCurrent
      ? {}
      : {
          certificate: await issueToMachine(
            context,
            authority,
            claim.name,
            record,
            presented.publicKey,
          ),
        }),
    ...(record.role === "manager" ? { caKey: authority.key } : {}),
    managers: managerAddresses(members),
    answeredAt: members.get(context.machineId)?.clientUrl ?? "",
    ...part,
    ...accessOf(context),
  };
}

/** A machine may change its addresses while it is down. Otherwise the caller is a copy of it. */
function checkMove(
  { view }: MembershipContext,
  id: string,
  known: MemberRecord,
  addresses: MachineAddresses,
): void {
  const live = view.machines.get(id)?.value;
  if (live === undefined || live.handedOver) return;
  const message = `machine ID ${id} is in use by ${known.name} (${known.api}), not ${addresses.api}`;
  throw new NodeError("duplicate-machine", message, {
    hint: "if this data directory is a copy, move it aside (it may hold volumes) and run `flotillad join TOKEN`",
  });
}

/** Issues a machine's certificate for the role and addresses of its record. */
export function issueToMachine(
  { config }: MembershipContext,
  authority: Authority,
  id: string,
  record: MemberRecord,
  publicKey: KeyObject,
): Promise<string> {
  const lifetimeMs = config["certificate-lifetime"];
  const subject = { name: id, role: record.role, hosts: certificateHosts(record) };
  return issueCertificate(authority, { ...subject, publicKey, now: Date.now(), lifetimeMs });
}

/** Returns the TLS client's certificate, which is not verified. */
export function certificateOf({ socket }: IncomingMessage): X509Certificate {
  const certificate = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
  if (certificate !== undefined) return certificate;
  throw new NodeError("unauthenticated", "a check-in requires the machine's certificate");
}

function sourceOf({ socket }: IncomingMessage): string {
  return (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
}

function isSourceOf(request: IncomingMessage): (host: string) => boolean {
  const source = sourceOf(request);
  return (host) => host === source || isLoopback(source);
}

function readSmallJson(request: IncomingMessage): Promise<unknown> {
  if (Number(request.headers["content-length"]) <= BODY_BYTES_MAX) return readJson(request);
  throw new NodeError("bad-request", `content-length must be at most ${BODY_BYTES_MAX}`);
}
