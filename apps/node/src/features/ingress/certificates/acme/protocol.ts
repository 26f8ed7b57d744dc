import { Agent } from "node:https";
import { setTimeout } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import acme from "acme-client";
import { certificateId } from "./certificate-id.js";
import {
  type AcmeServer,
  type AcmeTask,
  type Outcome,
  problemError,
  problemOf,
  type RenewalAdvice,
} from "./task.js";

const FIRST_POLL_MS = 250;
const POLL_MS_MAX = 10_000;
/** If the CA asks for a longer pause, the task ends and the controller resumes the order later. */
const PAUSE_MS_MAX = 30_000;

/** Performs one task. It configures acme-client's only HTTP client, so tasks must not overlap. */
export async function performTask(task: AcmeTask): Promise<Outcome<unknown>> {
  const session = new Session(task.server);
  try {
    if (task.type === "account") return { result: await session.account(task) };
    if (task.type === "order") return { result: await session.order(task) };
    if (task.type === "complete") return { result: await session.complete(task) };
    return { result: await session.advice(task) };
  } catch (error) {
    const { retryAfterMs } = session;
    return { problem: { message: messageOf(error), retryAfterMs, ...problemOf(error) } };
  }
}

class Session {
  readonly #server: AcmeServer;
  /** acme-client's errors and results have neither the status nor the headers. */
  #last: { status: number; headers: Record<string, unknown> } | undefined;

  constructor(server: AcmeServer) {
    this.#server = server;
    const { defaults, interceptors } = acme.axios;
    const { ca } = server;
    Object.assign(defaults, { timeout: 20_000, ...(ca && { httpsAgent: new Agent({ ca }) }) });
    // The controller retries with backoff. The library's own retries hide the cause of a network error.
    interceptors.request.clear();
    interceptors.response.clear();
    interceptors.request.use((request) => {
      this.#last = undefined;
      return request;
    });
    interceptors.response.use((response) => {
      this.#last = response;
      return response;
    });
  }

  /** The last response's Retry-After, which is a number of seconds or a date. */
  get retryAfterMs(): number | undefined {
    const text = String(this.#last?.headers["retry-after"]);
    const ms = /^\d+$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - Date.now();
    return ms > 0 ? ms : undefined;
  }

  /** The last response refused the request itself, so repeating it cannot help. */
  get #isRefused(): boolean {
    const { status = 0 } = this.#last ?? {};
    return status >= 400 && status < 500 && status !== 408 && status !== 429;
  }

  async account({ accountKey }: AcmeTask<"account">): Promise<string> {
    return (await this.#logIn(accountKey)).getAccountUrl();
  }

  async order({ accountKey, host, replaces }: AcmeTask<"order">): Promise<string> {
    const client = await this.#logIn(accountKey);
    const request = { identifiers: [{ type: "dns", value: host }] };
    const id = replaces && (await this.#renewalInfo()) && certificateId(replaces);
    if (id) {
      try {
        const renewal = { ...request, replaces: id };
        return (await client.createOrder(renewal)).url;
      } catch (error) {
        // An earlier order may have replaced that certificate, or another account may own it.
        // pebble answers 500 if it does not find it.
        if (!this.#isRefused && this.#last?.status !== 500) throw error;
      }
    }
    return (await client.createOrder(request)).url;
  }

  async complete({ accountKey, host, url, key }: AcmeTask<"complete">): Promise<string> {
    const client = await this.#logIn(accountKey);
    const final = (error: unknown): never => {
      throw this.#isRefused ? problemError({ message: messageOf(error), isFinal: true }) : error;
    };
    let hasAnswered = false;
    for (let delay = FIRST_POLL_MS; ; delay = Math.min(delay * 2, POLL_MS_MAX)) {
      const order = await client.getOrder({ url } as acme.Order).catch(final);
      if (order.status === "valid") return await client.getCertificate(order);
      if (order.status === "invalid") {
        throw problemError({ message: await reasonOf(client, order), isFinal: true });
      }
      if (order.status === "ready") {
        // A common name has at most 64 bytes, and CAs read only the alternative names.
        const [, csr] = await acme.crypto.createCsr({ altNames: [host] }, key);
        await client.finalizeOrder(order, csr).catch(final);
      } else if (order.status === "pending" && !hasAnswered) {
        await answerChallenges(client, order);
        hasAnswered = true;
      }
      const pause = this.retryAfterMs ?? delay;
      if (pause > PAUSE_MS_MAX) throw new Error(`the order is still ${order.status}`);
      await setTimeout(pause);
    }
  }

  async advice({ chain }: AcmeTask<"advice">): Promise<RenewalAdvice | undefined> {
    const [base, id] = [await this.#renewalInfo(), certificateId(chain)];
    if (base === undefined || id === undefined) return undefined;
    const { suggestedWindow } = await this.#get<{
      suggestedWindow?: { start: string; end: string };
    }>(`${base.replace(/\/$/, "")}/${id}`);
    const start = Date.parse(suggestedWindow?.start ?? "");
    const end = Date.parse(suggestedWindow?.end ?? "");
    if (!(start < end)) throw new Error("the CA's renewal window is invalid");
    return { start, end, retryAfterMs: this.retryAfterMs };
  }

  async #logIn(accountKey: string): Promise<acme.Client> {
    const { directory: directoryUrl, email, binding } = this.#server;
    // For an existing account this becomes an update, which CAs may refuse without a `contact` field.
    const account = { termsOfServiceAgreed: true, contact: email ? [`mailto:${email}`] : [] };
    const client = new acme.Client({ directoryUrl, accountKey });
    try {
      // Some CAs accept a binding only once, so it is sent only for a new account.
      await client.createAccount({ ...account, ...(binding && { onlyReturnExisting: true }) });
      return client;
    } catch (error) {
      if (binding === undefined || !this.#isRefused) throw error;
    }
    const bound = new acme.Client({ directoryUrl, accountKey, externalAccountBinding: binding });
    await bound.createAccount(account);
    return bound;
  }

  async #renewalInfo(): Promise<string | undefined> {
    return (await this.#get<{ renewalInfo?: string }>(this.#server.directory)).renewalInfo;
  }

  async #get<Body>(url: string): Promise<Body> {
    const { status, data } = await acme.axios.get<Body>(url, { validateStatus: null });
    if (status !== 200) throw new Error(`${url} answered with status ${status}`);
    return data;
  }
}

/** Every proxy answers all challenges of this account, so there is nothing to publish. */
async function answerChallenges(client: acme.Client, order: acme.Order): Promise<void> {
  for (const { status, challenges } of await client.getAuthorizations(order)) {
    if (status !== "pending") continue;
    const challenge = challenges.find(({ type }) => type === "http-01");
    if (challenge === undefined) {
      throw problemError({ message: "the CA offers no HTTP-01 challenge", isFinal: true });
    }
    if (challenge.status === "pending") await client.completeChallenge(challenge);
  }
}

async function reasonOf(client: acme.Client, order: acme.Order): Promise<string> {
  const authorizations = await client.getAuthorizations(order).catch(() => []);
  const parts = [...authorizations.flatMap(({ challenges }) => challenges), order];
  const errors = parts.map(({ error }) => error as { detail?: string } | undefined);
  return errors.find((error) => error?.detail)?.detail ?? "the order is invalid or has expired";
}
