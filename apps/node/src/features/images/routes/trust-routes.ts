import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { policyOf } from "../trust/policy.js";
import type { PolicyWriter } from "../trust/policy-writer.js";
import type { Signing } from "../trust/signing.js";
import { withStatus } from "./image-routes.js";
import { BODIES } from "./schemas.js";

/** The parts that the trust routes depend on. */
export interface TrustRoutesOptions {
  readonly view: ClusterView;
  readonly policy: PolicyWriter;
  readonly signing: Signing;
}

/** The default message would quote the value, which may be a private key. */
const upTo = (length: number) =>
  v.pipe(v.string(), v.maxLength(length, `must have at most ${length} characters`));
const { credentials } = BODIES.push.entries;

const Key = v.strictObject({ prefix: v.string(), key: upTo(65_536) });
const Settings = v.strictObject({ requireSignatures: v.boolean() });
const Signature = v.strictObject({
  format: v.picklist(["simple-signing", "bundle"]),
  payload: upTo(8_192),
  signature: upTo(2_048),
});
const Signatures = v.strictObject({
  repository: v.string(),
  digest: v.string(),
  publicKey: upTo(8_192),
  signatures: v.pipe(v.array(Signature), v.minLength(1), v.maxLength(2)),
  upload: v.exactOptional(v.boolean()),
  credentials,
});

/** Adds the routes for trusted keys and signatures. */
export function trustRoutes(router: Router, { view, policy, signing }: TrustRoutesOptions): void {
  const read = async <T>(schema: v.GenericSchema<unknown, T>, { request }: Call): Promise<T> =>
    checked(schema, await readJson(request));
  router.on("GET /flotilla/v1/trust", ({ response }) => sendJson(response, 200, policyOf(view)));
  router.on(
    "POST /flotilla/v1/trust/keys",
    withStatus(async (call) => {
      const body = await read(Key, call);
      sendJson(call.response, 200, await policy.addKey(body, call.signal));
    }),
  );
  router.on(
    "DELETE /flotilla/v1/trust/keys",
    withStatus(async (call) => {
      const query = Object.fromEntries(call.query);
      sendJson(call.response, 200, await policy.removeKeys(query, call.signal));
    }),
  );
  router.on(
    "PUT /flotilla/v1/trust/settings",
    withStatus(async (call) => {
      const body = await read(Settings, call);
      sendJson(call.response, 200, await policy.configure(body, call.signal));
    }),
  );
  router.on(
    "POST /flotilla/v1/signatures/target",
    withStatus(async (call) => {
      const body = await read(BODIES.push, call);
      sendJson(call.response, 200, await signing.target(body, call.signal));
    }),
  );
  router.on(
    "POST /flotilla/v1/signatures",
    withStatus(async (call) => {
      const body = await read(Signatures, call);
      sendJson(call.response, 200, await signing.add(body, call.signal));
    }),
  );
}
