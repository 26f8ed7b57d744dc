import { createHash, createPublicKey } from "node:crypto";
import { once } from "node:events";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { Worker } from "node:worker_threads";
import { limited } from "../../../../limited.js";

/** The arguments and the result of each task. Keys and chains are PEM. */
export interface Tasks {
  /** Registers the account unless it exists, and returns its URL. */
  account: [{ accountKey: string }, string];
  /** Creates an order, and returns its URL. `replaces` is the chain that it renews. */
  order: [{ accountKey: string; host: string; replaces: string | undefined }, string];
  /** Continues an order from its present state, and returns the chain for `key`. */
  complete: [{ accountKey: string; host: string; url: string; key: string }, string];
  /** Asks when to renew. The result is undefined if the CA has no renewal information. */
  advice: [{ chain: string }, RenewalAdvice | undefined];
}

/** A CA's renewal window (RFC 9773), in milliseconds since the epoch. */
export interface RenewalAdvice {
  readonly start: number;
  readonly end: number;
  readonly retryAfterMs: number | undefined;
}

/** The settings of `flotilla ingress acme`. */
export interface AcmeServer {
  readonly directory: string;
  readonly email?: string | undefined;
  readonly ca?: string | undefined;
  /** External account binding. The key is base64url. */
  readonly binding?: { readonly kid: string; readonly hmacKey: string } | undefined;
}

export type AcmeTask<Type extends keyof Tasks = keyof Tasks> = {
  [Each in Type]: { readonly type: Each; readonly server: AcmeServer } & Tasks[Each][0];
}[Type];

/** The reason why a task failed. */
export interface AcmeProblem {
  readonly message: string;
  /** The delay that the CA asked for. */
  readonly retryAfterMs?: number | undefined;
  /** The order can never give a certificate. */
  readonly isFinal?: boolean;
}

/** The message with which the thread ends. */
export type Outcome<Result> = { readonly result: Result } | { readonly problem: AcmeProblem };

const TASK_MS = 120_000;

/** The JWK thumbprint (RFC 7638) of an EC private key. */
export function thumbprintOf(key: string): string {
  const { crv, kty, x, y } = createPublicKey(key).export({ format: "jwk" });
  return createHash("sha256").update(JSON.stringify({ crv, kty, x, y })).digest("base64url");
}

/** Returns the details that {@link problemError} gave an error. Other errors have none. */
export function problemOf(error: unknown): Partial<AcmeProblem> {
  return (error as { problem?: AcmeProblem }).problem ?? {};
}

export function problemError(problem: AcmeProblem): Error {
  return Object.assign(new Error(problem.message), { problem });
}

/**
 * Runs a task in a thread of its own, because loading acme-client blocks for several hundred
 * milliseconds and its requests cannot be aborted.
 */
export async function runTask<Type extends keyof Tasks>(
  task: AcmeTask<Type>,
  signal: AbortSignal,
): Promise<Tasks[Type][1]> {
  const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
  const worker = new Worker(join(root, "dist/acme-worker.js"), { workerData: task, execArgv: [] });
  const limit = limited(signal, TASK_MS);
  try {
    const [outcome] = (await once(worker, "message", { signal: limit })) as [
      Outcome<Tasks[Type][1]>,
    ];
    if ("problem" in outcome) throw problemError(outcome.problem);
    return outcome.result;
  } catch (error) {
    if (signal.aborted || !limit.aborted) throw error;
    throw new Error(`the CA did not finish within ${TASK_MS / 1_000} s`);
  } finally {
    await worker.on("error", () => undefined).terminate();
  }
}
