import { verify } from "node:crypto";
import type { RenewedContext } from "@flotilla/client";
import { RENEWAL_STATEMENT } from "@flotilla/client/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { issueCertificate, parsePublicKey } from "../../../pki/authority.js";
import { keyFingerprint } from "../../../pki/fingerprint.js";
import { CATCH_UP_ROUTE, type CatchUpResponse, SUCCESSION_ROUTE } from "../../../pki/protocol.js";
import { type CaRotation, isSignedBy } from "../../../pki/succession.js";
import { CURRENT_AUTHORITY } from "../../../state/kinds/membership.js";
import { claimOf } from "../../../state/membership/identity.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import type { MembershipContext } from "../routes/context.js";
import { certificateOf, issueToMachine } from "../routes/enrollment-routes.js";
import { clientAuthority } from "./client-authority.js";
import type { CaRotator } from "./rotator.js";
import { rotationStatus } from "./state.js";

const RotationSchema = v.strictObject({
  force: v.exactOptional(v.boolean()),
  resume: v.exactOptional(v.boolean()),
});
const text = v.pipe(v.string(), v.maxLength(1_024));
const RenewalSchema = v.strictObject({
  proof: v.optional(v.strictObject({ publicKey: text, signature: text })),
});

/** Adds the routes that rotate the CA, and those through which machines and contexts follow. */
export function caRoutes(router: Router, context: MembershipContext, rotator: CaRotator): void {
  const { view } = context;
  const open = { anonymous: true };
  router
    .on(
      "GET /flotilla/v1/ca/rotation",
      ({ response }) => sendJson(response, 200, rotationStatus(view, Date.now())),
      { manager: true },
    )
    .on("POST /flotilla/v1/ca/rotation", async ({ request, response }) => {
      const body = checked(RotationSchema, await readJson(request));
      await rotator.request(await context.authority(), body);
      sendJson(response, 200, rotationStatus(view, Date.now()));
    })
    .on("POST /flotilla/v1/ca/renewal", async (call) =>
      sendJson(call.response, 200, await renew(context, call)),
    )
    .on(
      SUCCESSION_ROUTE,
      ({ response }) => sendJson(response, 200, rotationOf(context).succession),
      open,
    )
    .on(
      CATCH_UP_ROUTE,
      async (call) => sendJson(call.response, 200, await catchUp(context, call)),
      open,
    );
}

function rotationOf({ view }: MembershipContext): CaRotation {
  const rotation = view.records.authority.get(CURRENT_AUTHORITY)?.value;
  if (rotation !== undefined) return rotation;
  throw new NodeError("not-found", "the CA has not been rotated");
}

/** Name, role, project and expiry come from the record, so a certificate of the old CA proves nothing. */
async function renew(context: MembershipContext, call: Call): Promise<RenewedContext> {
  const { store, keys, view } = context;
  const { request, signal, caller } = call;
  const { proof } = checked(RenewalSchema, await readJson(request));
  const { authority, bundle: ca, generation } = await clientAuthority(context, signal);
  const phase = view.records.authority.get(CURRENT_AUTHORITY)?.value.phase;
  if (phase === "trust") {
    throw new NodeError("membership-conflict", "not all machines trust the new CA yet", {
      hint: "try again in a moment; flotilla doctor names the machines",
    });
  }
  if (proof === undefined || phase === undefined) return { ca };
  const publicKey = parsePublicKey(proof.publicKey);
  const id = keyFingerprint(publicKey);
  const known = view.records.client.get(id);
  const signature = Buffer.from(proof.signature, "base64");
  const now = Date.now();
  const isValid =
    known !== undefined &&
    !known.value.revoked &&
    now < known.value.expiresAt &&
    verify("sha256", Buffer.from(RENEWAL_STATEMENT), publicKey, signature);
  const isInTime = phase === "contexts" || known?.value.generation === generation;
  if (!isValid || !(isInTime || caller.role === "admin")) {
    const message = "cannot renew the certificate: it is unknown, revoked, expired or locked out";
    throw new NodeError("not-allowed", message, {
      hint: "ask an admin for a new one: flotilla context create",
    });
  }
  const { name, role, project, expiresAt } = known.value;
  const subject = { name, role, ...(project && { project }), publicKey, hosts: [] };
  const lifetimeMs = expiresAt - now;
  const certificate = await issueCertificate(authority, { ...subject, now, lifetimeMs });
  const key = keys.of("client", id);
  const success = [putOp(key, encodeRecord("client", { ...known.value, generation }))];
  const result = await store.txn(
    { compare: [unchanged(key, known.modRevision)], success },
    { signal },
  );
  await view.reaches(result.revision, signal);
  if (result.succeeded) return { ca, certificate };
  throw new NodeError("membership-conflict", "the certificate changed during its renewal", {
    hint: "try again",
  });
}

/**
 * Answers from the view, because the quorum may depend on the manager that asks. A view that has a
 * rotation also has every removal before it.
 */
async function catchUp(context: MembershipContext, { request }: Call): Promise<CatchUpResponse> {
  const presented = certificateOf(request);
  const rotation = rotationOf(context);
  const { authority } = context.enrollment;
  if (authority === undefined) throw new NodeError("store-unavailable", "this is not a manager");
  // The certificate may be expired or forged. Only its key counts, which the handshake has proved.
  const { name, keyFingerprint } = claimOf(presented);
  const record = context.view.records.member.get(name)?.value;
  if (record?.keyFingerprint !== keyFingerprint || record.removed || record.removing) {
    throw new NodeError("unauthenticated", "the cluster has no record of this machine");
  }
  const isSwitched = rotation.phase !== "trust" && rotation.phase !== "contexts";
  if (authority.certificate !== (isSwitched ? rotation.certificate : rotation.previous)) {
    throw new NodeError("store-unavailable", "this manager is still switching to the new CA");
  }
  return {
    rotation,
    ...(!isSignedBy(presented, authority.certificate) && {
      certificate: await issueToMachine(context, authority, name, record, presented.publicKey),
    }),
    ...(record.role === "manager" && { caKey: authority.key }),
  };
}
