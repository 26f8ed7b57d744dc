import type { KeyValue } from "@flotilla/kv";
import { readAddressRange } from "@flotilla/units/internal";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { changeRecord, withChange } from "../../state/writes/settings.js";
import { changedAcme } from "./certificates/changed-settings.js";
import type { Lego } from "./certificates/lego.js";
import { tryProvider } from "./certificates/try-provider.js";
import { ACME_SETTINGS, secretProblem } from "./certificates/wanted.js";
import type { ClusterRoutes } from "./cluster-routes.js";
import { PROXY_SETTINGS } from "./records.js";
import { ingressInfo } from "./status.js";

/** The parts of the daemon that the routes use. */
export interface IngressRoutesOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
  readonly lego: Lego;
  /** Returns the project that owns a secret. */
  readonly projectOfSecret: (secret: string) => string | undefined;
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
    v.nullable(v.pipe(v.string(), v.maxLength(254), v.rfcEmail("must be an e-mail address"))),
  ),
  ca: v.exactOptional(v.nullable(v.string())),
  eab: v.exactOptional(
    v.nullable(
      v.strictObject({
        keyId: v.exactOptional(text(/^[!-~]+$/, "must be a key ID")),
        secret: v.exactOptional(v.string()),
      }),
    ),
  ),
  dns: v.exactOptional(
    v.nullable(
      v.strictObject({
        // The provider `manual` waits for a person at a terminal.
        provider: v.exactOptional(
          text(/^(?!manual$)[a-z\d-]+$/, "must be a code that lego dnshelp lists"),
        ),
        credentials: v.exactOptional(v.nullable(v.string())),
        domains: v.exactOptional(
          list(v.pipe(text(/^[a-z\d-]+(\.[a-z\d-]+)*$/i, "must be a domain"), v.toLowerCase())),
        ),
        resolvers: v.exactOptional(list(text(/^[\w.:[\]-]+$/, "must be HOST or HOST:PORT"))),
        propagationCheck: v.exactOptional(v.boolean()),
      }),
    ),
  ),
});

const AddressRange = v.pipe(
  v.string(),
  v.transform(readAddressRange),
  v.string("must be an IP address or a CIDR range, such as 10.0.0.0/8"),
);

const ProxySettings = v.strictObject({
  trustedProxies: v.exactOptional(list(AddressRange)),
  proxyProtocol: v.exactOptional(v.boolean()),
  accessLog: v.exactOptional(v.boolean()),
});

function text(pattern: RegExp, message: string): v.GenericSchema<string> {
  return v.pipe(v.string(), v.maxLength(1_000), v.regex(pattern, message));
}

function list(item: v.GenericSchema<string>): v.GenericSchema<string[]> {
  return v.pipe(v.array(item), v.maxLength(1_000));
}

/** Adds the routes of ingress. */
export function ingressRoutes(router: Router, options: IngressRoutesOptions): void {
  const { view, routes } = options;
  router
    .on("GET /flotilla/v1/ingress", ({ response }) => {
      sendJson(response, 200, ingressInfo(view, routes, Date.now()));
    })
    .on("PUT /flotilla/v1/ingress/acme", async ({ request, response, signal }) => {
      const given = checked(Settings, await readJson(request));
      await changeRecord(options, "ingressSettings", ACME_SETTINGS, async (stored = {}) => {
        const settings = changedAcme(stored, given);
        checkAcme(settings, options);
        if (given.dns && settings.dns)
          await tryProvider(options.lego, settings.dns.provider, signal);
        return settings;
      });
      response.writeHead(204).end();
    })
    .on("PUT /flotilla/v1/ingress/settings", async ({ request, response }) => {
      const change = checked(ProxySettings, await readJson(request));
      await changeRecord(options, "ingressProxySettings", PROXY_SETTINGS, (stored = {}) => {
        const settings = withChange(stored, change);
        if (!settings.proxyProtocol || settings.trustedProxies?.length) return settings;
        const message =
          "the PROXY protocol needs trusted proxies, or every client could claim any address";
        throw new NodeError("bad-request", message);
      });
      response.writeHead(204).end();
    });
}

/** Throws NodeError unless the cluster can use the binding and the DNS provider. */
function checkAcme(
  { directory, eab, dns }: Records["ingressSettings"],
  { view, projectOfSecret }: IngressRoutesOptions,
): void {
  if ((eab || dns) && directory === undefined) {
    const what = `cannot use ${dns ? "DNS-01" : "external account binding"}`;
    throw new NodeError("bad-request", `${what}: no ACME directory is configured`, {
      hint: "add --directory",
    });
  }
  for (const secret of [eab?.secret, dns?.credentials].flatMap((one) => one ?? [])) {
    const problem = secretProblem(view, secret, projectOfSecret);
    if (problem === undefined) continue;
    const hint = "store it under a name outside all projects: flotilla secret set NAME FILE";
    throw new NodeError("bad-request", problem, { hint });
  }
}
