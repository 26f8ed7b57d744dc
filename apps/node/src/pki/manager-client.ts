import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { type RequestOptions, request } from "node:https";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import type { ErrorBody } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { NodeError, type NodeErrorCode } from "../errors.js";
import { limited } from "../limited.js";
import { authorityFingerprint } from "./fingerprint.js";
import type { JoinToken } from "./join-token.js";
import {
  CA_ROUTE,
  CATCH_UP_ROUTE,
  type CatchUpResponse,
  CHECK_IN_ROUTE,
  type CheckInRequest,
  type CheckInResponse,
  FORMER_STORES_ROUTE,
  JOIN_ROUTE,
  type JoinRequest,
  type JoinResponse,
  SUCCESSION_ROUTE,
} from "./protocol.js";

const TIMEOUT_MS = 15_000;
const RESPONSE_BYTES_MAX = 64 * 1_024;

/** A machine's TLS credentials, all PEM. */
export interface Credentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Downloads the CA certificate that a token names, and returns it with the first manager that answered. */
export function fetchAuthority(
  token: JoinToken,
  signal: AbortSignal,
): Promise<{ readonly ca: string; readonly api: string; readonly externalStore: boolean }> {
  return firstAnswer(token.apis, signal, async (api, attempt) => {
    // The connection cannot be verified yet, so the request carries nothing.
    // Without `ca`, Node would parse all its root certificates for nothing.
    const options = { ca: [], rejectUnauthorized: false, signal: attempt };
    const answer = await send<{ readonly certificate: string; readonly externalStore?: boolean }>(
      api,
      CA_ROUTE,
      options,
    );
    // Only the first certificate is checked, so only that one may be trusted.
    const ca = new X509Certificate(answer.certificate).toString();
    const externalStore = answer.externalStore === true;
    if (authorityFingerprint(ca) === token.fingerprint) return { ca, api, externalStore };
    throw new NodeError("wrong-cluster", `${api} is not the cluster that issued this token`, {
      hint: "its CA does not match the token's fingerprint; create a token with `flotilla machine token`",
    });
  });
}

/** Sends a join request to a manager whose certificate is verified against `ca`. */
export function requestJoin(
  { api, ca }: { readonly api: string; readonly ca: string },
  body: JoinRequest,
  signal: AbortSignal,
): Promise<JoinResponse> {
  return firstAnswer([api], signal, (url, attempt) =>
    send(url, JOIN_ROUTE, { ca, checkServerIdentity: checkManager, signal: attempt }, body),
  );
}

/** Checks in with whichever manager answers first. */
export function requestCheckIn(
  apis: readonly string[],
  credentials: Credentials,
  body: CheckInRequest,
  signal: AbortSignal,
): Promise<CheckInResponse> {
  const tls = { ...credentials, checkServerIdentity: checkManager };
  return firstAnswer(apis, signal, (api, attempt) =>
    send(api, CHECK_IN_ROUTE, { ...tls, signal: attempt }, body),
  );
}

/** Returns the API of a manager that has replaced the store with this ID. Rejects if none says so. */
export function findSuccessor(
  apis: readonly string[],
  { ca }: Credentials,
  storeId: string,
  signal: AbortSignal,
): Promise<string> {
  return firstAnswer(apis, signal, async (api, attempt) => {
    const options = { ca, checkServerIdentity: checkManager, signal: attempt };
    const former = await send<readonly string[]>(api, FORMER_STORES_ROUTE, options);
    if (!former.includes(storeId)) throw new Error("it has not replaced this store");
    return api;
  });
}

/** Downloads the succession of CAs from any manager. The caller must verify its signatures. */
export function fetchSuccession(
  apis: readonly string[],
  signal: AbortSignal,
): Promise<CatchUpResponse["rotation"]["succession"]> {
  return firstAnswer(apis, signal, (api, attempt) =>
    send(api, SUCCESSION_ROUTE, { rejectUnauthorized: false, signal: attempt }),
  );
}

/** Asks whichever manager answers first for the state of the CA's rotation and a certificate. */
export function requestCatchUp(
  apis: readonly string[],
  credentials: Credentials,
  signal: AbortSignal,
): Promise<CatchUpResponse> {
  const tls = { ...credentials, checkServerIdentity: checkManager };
  return firstAnswer(apis, signal, (api, attempt) =>
    send(api, CATCH_UP_ROUTE, { ...tls, signal: attempt }),
  );
}

/** Sends a request to one manager, as a machine that has joined. */
export function requestManager<T>(
  api: string,
  route: string,
  credentials: Credentials,
  body: unknown,
): Promise<T> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  return send(api, route, { ...credentials, checkServerIdentity: checkManager, signal }, body);
}

/** Whether an error means that no manager answered, so that the request can be repeated. */
export function isUnreachable(error: unknown): boolean {
  return NodeError.is(error) && error.code === "machine-unreachable";
}

/** Workers have certificates from the same CA, and must never receive a token. */
function checkManager(host: string, certificate: PeerCertificate): Error | undefined {
  if (certificate.subject.OU !== "manager") return new Error("it is not a manager");
  return checkServerIdentity(host, certificate);
}

/** Asks all managers at once. Rejects with a manager's refusal, or else with `machine-unreachable`. */
async function firstAnswer<T>(
  apis: readonly string[],
  signal: AbortSignal,
  ask: (api: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const done = new AbortController();
  const attempt = limited(AbortSignal.any([signal, done.signal]), TIMEOUT_MS);
  try {
    return await Promise.any(apis.map((api) => ask(api, attempt)));
  } catch (error) {
    signal.throwIfAborted();
    const { errors } = error as AggregateError;
    const refusal: unknown = errors.find((each) => NodeError.is(each));
    if (refusal !== undefined) throw refusal;
    const reasons = errors.map((each: Error, i) => {
      const reason = each.name === "AbortError" ? "timed out" : messageOf(each);
      return `${apis[i]}: ${reason}`;
    });
    const message = `cannot reach a manager: ${reasons.join("; ") || "no other manager is known"}`;
    throw new NodeError("machine-unreachable", message, {
      hint: /not yet valid|has expired/.test(message)
        ? "check the clocks of both machines (timedatectl)"
        : "check that flotillad runs there and that no firewall blocks the port",
    });
  } finally {
    done.abort();
  }
}

/** Rejects with a NodeError if the manager refuses, and with another error if it cannot answer. */
async function send<T>(
  api: string,
  route: string,
  options: RequestOptions,
  body?: unknown,
): Promise<T> {
  const [method, path = ""] = route.split(" ");
  const headers = { "content-type": "application/json" };
  const call = request(new URL(path, api), { ...options, method, headers, agent: false });
  // After the response has begun, an error is reported by the response as well.
  call.on("error", () => undefined);
  call.end(body === undefined ? undefined : JSON.stringify(body));
  const [response] = (await once(call, "response")) as [IncomingMessage];
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) {
    text += chunk;
    if (text.length > RESPONSE_BYTES_MAX) throw new Error("the response is too large");
  }
  const status = response.statusCode ?? 500;
  if (status === 200) return JSON.parse(text) as T;
  const { code, message, hint } = (JSON.parse(text) as ErrorBody).error;
  // Text from an unverified server must not control the user's terminal.
  const plain = (value: string): string => value.replaceAll(/\p{Cc}/gu, " ");
  if (status >= 500 || options.rejectUnauthorized === false) throw new Error(plain(message));
  throw new NodeError(code as NodeErrorCode, message, hint === undefined ? {} : { hint });
}
