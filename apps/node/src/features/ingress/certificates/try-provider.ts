import { createPublicKey } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { messageOf } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { limited } from "../../../limited.js";
import { createAuthority, generateKey, issueCertificate } from "../../../pki/authority.js";
import { LEGO_DOWNLOAD, type Lego } from "./lego.js";

const TRIAL_MS = 10_000;
const LOOPBACK = "127.0.0.1";

/**
 * Throws NodeError if this machine's lego lacks a DNS provider. `lego dnshelp` also lists those that a
 * distribution has left out, so this starts an order with a local CA that accepts none. Any other
 * failure, even a missing lego, is left to the leader's orders.
 */
export async function tryProvider(
  lego: Lego,
  provider: string,
  signal: AbortSignal,
): Promise<void> {
  const [now, key] = [Date.now(), generateKey()];
  const authority = await createAuthority("Flotilla trial CA", now);
  const cert = await issueCertificate(authority, {
    name: LOOPBACK,
    role: "ingress",
    publicKey: createPublicKey(key),
    hosts: [LOOPBACK],
    now,
    lifetimeMs: 6 * TRIAL_MS,
  });
  const server = createServer({ key, cert }, ({ url }, response) => {
    response.statusCode = url === "/directory" ? 200 : 404;
    response.end(JSON.stringify({ newNonce: none, newAccount: none, newOrder: none }));
  });
  await once(server.listen(0, LOOPBACK), "listening");
  const origin = `https://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
  const none = `${origin}/none`;
  const order = {
    host: "trial.invalid",
    server: { directory: `${origin}/directory`, ca: authority.certificate },
    dns: { provider },
    credentials: "",
    account: { key, url: none },
  };
  const reason = await lego.obtain(order, limited(signal, TRIAL_MS)).then(() => "", messageOf);
  server.close().closeAllConnections();
  if (!reason.includes("unrecognized DNS provider")) return;
  throw new NodeError("bad-request", `cannot use DNS-01: the installed lego lacks ${provider}`, {
    hint: `check the code with lego dnshelp; Debian's package leaves out many providers, so install ${LEGO_DOWNLOAD} on every manager`,
  });
}
