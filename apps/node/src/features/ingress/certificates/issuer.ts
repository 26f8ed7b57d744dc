import { createPublicKey } from "node:crypto";
import type { AcmeDnsSettings } from "@flotilla/client";
import { messageOf, sleep } from "@flotilla/internal";
import type { IngressRule } from "@flotilla/units";
import { createAuthority, generateKey, issueCertificate } from "../../../pki/authority.js";
import { upMachinesWith } from "../../../state/capabilities/queries.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import {
  type AcmeServer,
  problemError,
  type RenewalAdvice,
  runTask,
  thumbprintOf,
} from "./acme/task.js";
import type { CertificateStore, Signer } from "./certificate-store.js";
import { type CheckedPair, checkKeyPair, type KeyPair } from "./key-pair.js";
import type { Lego } from "./lego.js";
import type { Issued, Order, Source } from "./next-action.js";
import { ACME_SETTINGS, currentValueId, secretProblem } from "./wanted.js";

/** The parts of the daemon that {@link Issuer} uses. */
export interface IssuerOptions {
  readonly view: ClusterView;
  readonly certificates: CertificateStore;
  /** Decrypts a stored value. */
  readonly read: (id: string) => Promise<Uint8Array>;
  readonly lego: Lego;
  /** Returns the project that owns a secret. */
  readonly projectOfSecret: (secret: string) => string | undefined;
}

type Obtained = KeyPair & Pick<Issued, "origin">;
/** A certificate that is ready to be stored. */
export type Made = CheckedPair & Pick<Issued, "source" | "origin">;

const INTERNAL_LIFETIME_MS = 90 * 86_400_000;
/** How long an order waits for all proxies to answer challenges. One is enough afterwards. */
const PROXIES_MS = 20_000;

/** Gets certificates from the three sources. Its errors are meant for the operator. */
export class Issuer {
  readonly #options: IssuerOptions;

  constructor(options: IssuerOptions) {
    this.#options = options;
  }

  /** Gets a certificate from the ingress CA or from secrets. */
  async obtain(source: Exclude<Source, "acme">, rule: IngressRule): Promise<Made> {
    const obtained = await (source === "secret" ? this.#readSecrets(rule) : this.#sign(rule.host));
    return { ...checkKeyPair(rule.host, obtained, Date.now()), source, origin: obtained.origin };
  }

  /** Creates an ACME order and a key for it. The CA issues nothing before {@link complete}. */
  async order(
    host: string,
    current: Issued | undefined,
    signal: AbortSignal,
  ): Promise<Omit<Order, "key"> & { key: string }> {
    if (host.startsWith("*")) throw new Error("a wildcard needs the DNS-01 challenge");
    const server = await this.#server();
    const { directory } = server;
    const accountKey = await this.#account(signal);
    const replaces = current?.origin === directory ? current.chain : undefined;
    const url = await runTask({ type: "order", server, accountKey, host, replaces }, signal);
    return { directory, url, key: generateKey() };
  }

  /** Continues a stored order until the CA has issued its certificate. */
  async complete(host: string, order: Order, signal: AbortSignal): Promise<Made> {
    const accountKey = await this.#account(signal);
    const key = Buffer.from(await this.#options.read(order.key.id)).toString("utf8");
    const task = { server: await this.#server(), accountKey, host, url: order.url, key };
    const chain = await runTask({ type: "complete", ...task }, signal);
    try {
      const pair = checkKeyPair(host, { chain, key }, Date.now());
      return { ...pair, source: "acme", origin: order.directory };
    } catch (error) {
      throw problemError({ message: messageOf(error), isFinal: true });
    }
  }

  /** Orders a certificate with the DNS-01 challenge. A new leader starts again. */
  async obtainByDns(host: string, dns: AcmeDnsSettings, signal: AbortSignal): Promise<Made> {
    const server = await this.#server();
    const credentials = dns.credentials === undefined ? "" : await this.#setting(dns.credentials);
    const { key } = await this.#signer();
    const url = await runTask({ type: "account", server, accountKey: key }, signal);
    const order = { host, server, dns, credentials, account: { key, url } };
    const pair = checkKeyPair(host, await this.#options.lego.obtain(order, signal), Date.now());
    return { ...pair, source: "acme", origin: server.directory };
  }

  /** Asks the CA when to renew a certificate. */
  async advice({ chain }: Issued, signal: AbortSignal): Promise<RenewalAdvice | undefined> {
    return await runTask({ type: "advice", server: await this.#server(), chain }, signal);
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

  async #server(): Promise<AcmeServer> {
    const settings = this.#options.view.records.ingressSettings.get(ACME_SETTINGS)?.value;
    if (settings?.directory === undefined) throw new Error("no ACME directory is configured");
    const { directory, email, ca, eab } = settings;
    const binding = eab && { kid: eab.keyId, hmacKey: (await this.#setting(eab.secret)).trim() };
    return { directory, email, ca, binding };
  }

  /** Reads a secret that the ACME settings name. */
  async #setting(secret: string): Promise<string> {
    const { view, read, projectOfSecret } = this.#options;
    const problem = secretProblem(view, secret, projectOfSecret);
    if (problem !== undefined) throw new Error(problem);
    return new TextDecoder().decode(await read(currentValueId(view, secret) ?? ""));
  }

  #signer(): Promise<Signer> {
    return this.#options.certificates.signer("account", async () => {
      const key = generateKey();
      return { key, public: thumbprintOf(key) };
    });
  }

  /** Returns the account's key, once the proxies answer its challenges. */
  async #account(signal: AbortSignal): Promise<string> {
    const account = await this.#signer();
    await this.#proxiesAnswer(account.public, signal);
    return account.key;
  }

  /** The CA may ask any machine, and it limits the number of failed validations. */
  async #proxiesAnswer(thumbprint: string, signal: AbortSignal): Promise<void> {
    const { view } = this.#options;
    const deadline = performance.now() + PROXIES_MS;
    for (;;) {
      const proxies = upMachinesWith(view, "ingress").map(
        ({ id }) => view.records.ingressProxy.get(id)?.value,
      );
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
