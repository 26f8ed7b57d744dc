import { createHash, createPublicKey } from "node:crypto";
import { once } from "node:events";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { Worker } from "node:worker_threads";
import { limited } from "../../../../limited.js";

/** One order of a certificate for one host. Keys and `ca` are PEM. */
export interface AcmeOrder {
  readonly directory: string;
  readonly email: string | undefined;
  readonly ca: string | undefined;
  readonly accountKey: string;
  readonly host: string;
  /** The private key of the new certificate. */
  readonly key: string;
}

const ORDER_MS = 120_000;

/** The JWK thumbprint (RFC 7638) of an EC private key. */
export function thumbprintOf(key: string): string {
  const { crv, kty, x, y } = createPublicKey(key).export({ format: "jwk" });
  return createHash("sha256").update(JSON.stringify({ crv, kty, x, y })).digest("base64url");
}

/**
 * Runs an order and resolves to the certificate chain. It uses a thread of its own, because loading
 * acme-client blocks for several hundred milliseconds and its orders cannot be aborted.
 */
export async function orderCertificate(order: AcmeOrder, signal: AbortSignal): Promise<string> {
  const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
  const worker = new Worker(join(root, "dist/acme-worker.js"), { workerData: order, execArgv: [] });
  const limit = limited(signal, ORDER_MS);
  try {
    const [chain] = (await once(worker, "message", { signal: limit })) as [string];
    return chain;
  } catch (error) {
    if (signal.aborted || !limit.aborted) throw error;
    throw new Error(`the order did not finish within ${ORDER_MS / 1_000} s`);
  } finally {
    await worker.on("error", () => undefined).terminate();
  }
}
