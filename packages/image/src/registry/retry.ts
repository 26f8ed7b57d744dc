import { setTimeout } from "node:timers/promises";
import { ImageError } from "../errors.js";
import { describeResponse } from "./response.js";
import type { HttpResponse } from "./transport.js";

/** Bounds on retries after network errors, HTTP 408, 429 and 5xx. */
export interface RetryOptions {
  /** Attempts per operation, including the first. Default: 5. */
  readonly attempts?: number;
  /** Delay before the first retry. It doubles with each attempt. Default: 250. */
  readonly delayMs?: number;
  /** Longest wait. A longer `Retry-After` fails the operation at once. Default: 60,000. */
  readonly delayMsMax?: number;
  /** Replaces the timer, for tests. */
  readonly sleep?: (ms: number, signal: AbortSignal | undefined) => Promise<void>;
}

/** A failure that another attempt may not have. */
export class TransientError extends Error {
  readonly status: number | undefined;
  readonly retryAfterMs: number | undefined;

  constructor(message: string, status?: number, retryAfterMs?: number) {
    super(message);
    this.status = status;
    this.retryAfterMs = retryAfterMs;
  }
}

function parseRetryAfter({ headers }: HttpResponse): number | undefined {
  const value = headers["retry-after"]?.trim() ?? "";
  if (/^\d+$/.test(value)) return Number(value) * 1000;
  const ms = Date.parse(value) - (Date.parse(headers["date"] ?? "") || Date.now());
  return Number.isNaN(ms) ? undefined : Math.max(0, ms);
}

/** Consumes the response and throws a {@link TransientError} if its status calls for a retry. */
export async function throwIfTransient(response: HttpResponse): Promise<void> {
  const { status } = response;
  if (status === 408 || status === 429 || (status >= 500 && status !== 501)) {
    throw new TransientError(await describeResponse(response), status, parseRetryAfter(response));
  }
}

function codeOf(error: unknown): string {
  return String((error as NodeJS.ErrnoException | undefined)?.code ?? "");
}

/** True if TLS failed because the server's certificate is not trusted. */
export function isCertificateError(error: unknown): boolean {
  return /CERT|UNABLE_TO_VERIFY/.test(codeOf(error));
}

const NETWORK_CODE =
  /^(?:UND_ERR_(?:SOCKET|\w*TIMEOUT|RES_CONTENT_LENGTH_MISMATCH)|ECONN\w+|EPIPE|ETIMEDOUT|EAI_AGAIN|E(?:HOST|NET)(?:UNREACH|DOWN)|ERR_STREAM_PREMATURE_CLOSE)$/;

function explain(error: unknown, operation: string): { reason: string; hint?: string } {
  const code = codeOf(error);
  const message = (error instanceof Error && error.message) || code || String(error);
  if (isCertificateError(error)) {
    return {
      reason: `the server's certificate is not trusted: ${message}`,
      hint: "add its CA to the system's trust store, or run flotilla image login --registry-ca FILE REGISTRY",
    };
  }
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(code)) {
    return {
      reason: "the server does not use TLS",
      hint: "list the registry as insecure to allow plain HTTP",
    };
  }
  if (code === "ECONNREFUSED") {
    return {
      reason: message,
      hint: / localhost\//.test(operation)
        ? "check the image's name; build or load a localhost/ image before using it"
        : "check the host and port, and that the server is running",
    };
  }
  return { reason: /TIMEOUT/.test(code) ? "the server did not respond in time" : message };
}

/** Counts the failed attempts of one operation and waits between them. */
export class Backoff {
  readonly #operation: string;
  readonly #options: RetryOptions;
  readonly #signal: AbortSignal | undefined;
  #failures = 0;

  /** `operation` completes the sentence "cannot …". */
  constructor(operation: string, options: RetryOptions = {}, signal?: AbortSignal) {
    this.#operation = operation;
    this.#options = options;
    this.#signal = signal;
  }

  /** Waits before the next attempt, or throws if the error is final. */
  async #after(error: unknown): Promise<void> {
    this.#signal?.throwIfAborted();
    if (ImageError.is(error)) throw error;
    const { attempts = 5, delayMs = 250, delayMsMax = 60_000, sleep } = this.#options;
    const transient = error instanceof TransientError ? error : undefined;
    const retryAfterMs = transient?.retryAfterMs;
    const waitMs = retryAfterMs ?? Math.min(delayMs * 2 ** this.#failures, delayMsMax);
    this.#failures += 1;
    const retriable = transient !== undefined || NETWORK_CODE.test(codeOf(error));
    if (retriable && this.#failures < attempts && waitMs <= delayMsMax) {
      if (sleep) return sleep(waitMs, this.#signal);
      return setTimeout(waitMs, undefined, { signal: this.#signal }).catch(() =>
        this.#signal?.throwIfAborted(),
      );
    }
    const prefix = `cannot ${this.#operation}`;
    if (transient?.status === 429) {
      const when = retryAfterMs ? `in ${Math.ceil(retryAfterMs / 1000)} s` : "later";
      throw new ImageError("rate-limited", `${prefix}: rate limit reached (${transient.message})`, {
        hint: `try again ${when}, log in, or configure a mirror`,
      });
    }
    const count = this.#failures > 1 ? ` (${this.#failures} attempts)` : "";
    const { reason, hint } = explain(error, this.#operation);
    throw new ImageError("unavailable", `${prefix}: ${reason}${count}`, { cause: error, hint });
  }

  /** Runs `attempt` until it succeeds or fails permanently. */
  async run<T>(attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      this.#signal?.throwIfAborted();
      try {
        return await attempt();
      } catch (error) {
        await this.#after(error);
      }
    }
  }
}
