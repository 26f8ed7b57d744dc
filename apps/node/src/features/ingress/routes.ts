import { messageOf } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/cluster-view.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { parseChain } from "./certificates/key-pair.js";
import { ACME_SETTINGS } from "./certificates/wanted.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { ingressInfo } from "./status.js";

/** The parts of the daemon that the routes use. */
export interface IngressRoutesOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
}

const Settings = v.strictObject({
  directory: v.exactOptional(
    v.pipe(
      v.string(),
      v.maxLength(1_000),
      v.check(
        (url) => /^https:\/\/[^\s@]+$/.test(url) && URL.canParse(url),
        "must be an https:// URL without credentials",
      ),
    ),
  ),
  email: v.exactOptional(
    v.pipe(v.string(), v.maxLength(254), v.rfcEmail("must be an e-mail address")),
  ),
  ca: v.exactOptional(v.string()),
});

/** Adds the routes of ingress. */
export function ingressRoutes(router: Router, options: IngressRoutesOptions): void {
  const { store, keys, view, routes } = options;
  router
    .on("GET /flotilla/v1/ingress", ({ response }) => {
      sendJson(response, 200, ingressInfo(view, routes, Date.now()));
    })
    .on("PUT /flotilla/v1/ingress/acme", async ({ request, response }) => {
      const { ca, ...settings } = checked(Settings, await readJson(request));
      const record = { ...settings, ...(ca !== undefined && { ca: onlyCertificates(ca) }) };
      const key = keys.of("ingressSettings", ACME_SETTINGS);
      const { revision } = await store.put(key, encodeRecord("ingressSettings", record));
      await view.reaches(revision);
      response.writeHead(204).end();
    });
}

/** Every reader sees the settings, so a private key in the same file must not be stored. */
function onlyCertificates(pem: string): string {
  try {
    return parseChain(pem).join("");
  } catch (error) {
    throw new NodeError("bad-request", `ca: ${messageOf(error)}`);
  }
}
