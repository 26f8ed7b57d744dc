import type { ClientCertificateInfo, NewClientCertificate } from "@flotilla/client";
import * as v from "valibot";
import { ProjectSchema, projectLimit } from "../../../api/auth/project-limit.js";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { CLIENT_LIFETIME_MS, issueCertificate, parsePublicKey } from "../../../pki/authority.js";
import { keyFingerprint } from "../../../pki/fingerprint.js";
import { managerAddresses } from "../../../state/membership/member-view.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import { deletionsMax } from "../../../store/txn-limit.js";
import { clientAuthority } from "../ca-rotation/client-authority.js";
import type { MembershipContext } from "./context.js";

const TTL_MS_MAX = 3_653 * 86_400_000;
/** A revocation outlasts its certificate by this much, for machines whose clocks are slow. */
const KEEP_EXPIRED_MS = 86_400_000;

const PostSchema = v.strictObject({
  name: v.pipe(
    v.string(),
    v.regex(
      /^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$/,
      "must be 1 to 64 letters, digits or the characters . _ @ -",
    ),
  ),
  role: v.picklist(["read", "deploy", "admin"]),
  project: v.optional(ProjectSchema),
  publicKey: v.pipe(v.string(), v.maxLength(1_024)),
  ttlMs: v.optional(
    v.pipe(
      v.number(),
      v.integer(),
      v.minValue(1_000, "a certificate is valid for one second at least"),
      v.maxValue(TTL_MS_MAX, "a certificate is valid for ten years at most"),
    ),
    CLIENT_LIFETIME_MS,
  ),
});

/** Adds the routes that issue, list and revoke client certificates. */
export function certificateRoutes(router: Router, context: MembershipContext): void {
  const { store, keys, view, table } = context;
  router
    .on("GET /flotilla/v1/certificates", ({ response }) => {
      const valid = [...view.records.client].flatMap(([id, { value }]): ClientCertificateInfo[] => {
        const { name, role, project, expiresAt, revoked } = value;
        if (revoked || expiresAt <= Date.now()) return [];
        return [{ id, name, role, ...(project && { project }), expiresAt }];
      });
      sendJson(
        response,
        200,
        valid.sort((a, b) => a.name.localeCompare(b.name)),
      );
    })
    .on("POST /flotilla/v1/certificates", async ({ request, response, signal }) => {
      const { name, role, ttlMs, ...body } = checked(PostSchema, await readJson(request));
      const limit = projectLimit(role, body.project);
      const publicKey = parsePublicKey(body.publicKey);
      const { authority, bundle, generation } = await clientAuthority(context, signal);
      const id = keyFingerprint(publicKey);
      const now = Date.now();
      const record = { name, role, ...limit, expiresAt: now + ttlMs };
      const expired = [...view.records.client]
        .filter(([each, { value }]) => each !== id && value.expiresAt + KEEP_EXPIRED_MS < now)
        .slice(0, deletionsMax(store))
        .map(([each]) => deleteOp(keys.of("client", each)));
      const key = keys.of("client", id);
      const endpoints = managerAddresses(await table.list(signal)).map(({ api }) => api);
      const stored = encodeRecord("client", { ...record, generation, endpoints });
      const success = [putOp(key, stored), ...expired];
      // Overwriting a record would undo its revocation.
      const result = await store.txn({ compare: [unchanged(key, 0)], success }, { signal });
      if (!result.succeeded) {
        throw new NodeError("membership-conflict", "this key already has a certificate", {
          hint: "generate a new key for each certificate",
        });
      }
      const contents = { name, role, ...limit, publicKey, hosts: [], now, lifetimeMs: ttlMs };
      const issued: NewClientCertificate = {
        id,
        ...record,
        certificate: await issueCertificate(authority, contents),
        ca: bundle,
        endpoints,
      };
      await view.reaches(result.revision);
      sendJson(response, 200, issued);
    })
    .on("DELETE /flotilla/v1/certificates/:id", async ({ response, parameters, signal }) => {
      await context.authority();
      await view.refresh({ signal });
      const id = parameters["id"] ?? "";
      const known = view.records.client.get(id)?.value;
      if (known === undefined) {
        throw new NodeError("not-found", `there is no certificate ${id}`, {
          hint: "flotilla context issued lists them",
        });
      }
      const revoked = encodeRecord("client", { ...known, revoked: true });
      const { revision } = await store.put(keys.of("client", id), revoked, { signal });
      await view.reaches(revision);
      response.writeHead(204).end();
    });
}
