import { createPublicKey } from "node:crypto";
import type { IngressRule } from "@flotilla/units";
import { createAuthority, generateKey, issueCertificate } from "../../../pki/authority.js";
import { sleep } from "../../../sleep.js";
import type { ClusterView } from "../../../state/cluster-view.js";
import { INGRESS_CAPABILITY } from "../proxy/caddy-unit.js";
import { orderCertificate, thumbprintOf } from "./acme/order.js";
import type { CertificateStore } from "./certificate-store.js";
import { type CheckedPair, checkKeyPair, type KeyPair } from "./key-pair.js";
import type { Issued, Source } from "./next-action.js";
import { ACME_SETTINGS, currentValueId } from "./wanted.js";

/** The parts of the daemon that {@link Issuer} uses. */
export interface IssuerOptions {
  readonly view: ClusterView;
  readonly certificates: CertificateStore;
  /** Decrypts a stored value. */
  readonly read: (id: string) => Promise<Uint8Array>;
}

type Obtained = KeyPair & Pick<Issued, "origin">;

const INTERNAL_LIFETIME_MS = 90 * 86_400_000;
/** How long an order waits for all proxies to answer challenges. One is enough afterwards. */
const PROXIES_MS = 20_000;

/** Gets a certificate from one of the three sources. */
export class Issuer {
  readonly #options: IssuerOptions;

  constructor(options: IssuerOptions) {
    this.#options = options;
  }

  /** Rejects with an Error whose message is meant for the operator. */
  async obtain(
    source: Source,
    rule: IngressRule,
    signal: AbortSignal,
  ): Promise<CheckedPair & Pick<Issued, "source" | "origin">> {
    const sources = {
      acme: () => this.#order(rule.host, signal),
      internal: () => this.#sign(rule.host),
      secret: () => this.#readSecrets(rule),
    };
    const obtained = await sources[source]();
    return { ...checkKeyPair(rule.host, obtained, Date.now()), source, origin: obtained.origin };
  }

  /** The ingress CA is not the cluster's: whoever may deploy can get its certificates for any name. */
  async #sign(host: string): Promise<Obtained> {
    const ca = await this.#options.certificates.signer("ca", async () => {
      const { certificate, key } = await createAuthority("Flotilla ingress CA", Date.now());
      return { key, public: certificate };
    });
    const key = generateKey();
    const chain = await issueCertificate(
      { certificate: ca.public, key: ca.key },
      {
        name: host.slice(0, 64),
        role: "ingress",
        publicKey: createPublicKey(key),
        hosts: [host],
        now: Date.now(),
        lifetimeMs: INTERNAL_LIFETIME_MS,
      },
    );
    return { chain, key, origin: ca.id };
  }

  async #readSecrets({ secrets }: IngressRule): Promise<Obtained> {
    const { view, read } = this.#options;
    const ids = [secrets?.cert ?? "", secrets?.key ?? ""].map((secret) => {
      const id = currentValueId(view, secret);
      if (id === undefined) throw new Error(`secret ${secret} does not exist`);
      return id;
    });
    const [chain = "", key = ""] = await Promise.all(
      ids.map(async (id) => Buffer.from(await read(id)).toString("utf8")),
    );
    return { chain, key, origin: ids.join(" ") };
  }

  async #order(host: string, signal: AbortSignal): Promise<Obtained> {
    const { view, certificates } = this.#options;
    const { directory, email, ca } = view.records.ingressSettings.get(ACME_SETTINGS)?.value ?? {};
    if (directory === undefined) throw new Error("no ACME directory is configured");
    const account = await certificates.signer("account", async () => {
      const key = generateKey();
      return { key, public: thumbprintOf(key) };
    });
    await this.#proxiesAnswer(account.public, signal);
    const key = generateKey();
    const order = { directory, email, ca, accountKey: account.key, host, key };
    return { chain: await orderCertificate(order, signal), key, origin: directory };
  }

  /** The CA may ask any machine, and it limits the number of failed validations. */
  async #proxiesAnswer(thumbprint: string, signal: AbortSignal): Promise<void> {
    const { view } = this.#options;
    const deadline = performance.now() + PROXIES_MS;
    for (;;) {
      const proxies = [...view.machines]
        .filter(([, { value }]) => value.capabilities?.includes(INGRESS_CAPABILITY))
        .map(([id]) => view.records.ingressProxy.get(id)?.value);
      const ready = proxies.filter((proxy) => proxy?.thumbprint === thumbprint);
      const isLate = performance.now() > deadline;
      const isSettled = proxies.every((proxy) => ready.includes(proxy) || proxy?.problem);
      if (ready.length > 0 && (isSettled || isLate)) return;
      if (isLate) throw new Error("no machine runs a proxy that could answer the challenge");
      await sleep(100, signal);
      signal.throwIfAborted();
    }
  }
}
