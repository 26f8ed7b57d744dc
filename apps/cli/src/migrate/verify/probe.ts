import { Resolver } from "node:dns/promises";
import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { connect, isIP, isIPv6 } from "node:net";

/** A question to a port of this server, or to the host of a URL that the user has given. */
export interface Probe {
  readonly protocol: "tcp" | "dns" | "http" | "https";
  readonly address: string;
  readonly port: number;
  /** The name to ask a proxy for. It is never resolved. */
  readonly host?: string;
  readonly path?: string;
}

/** An HTTP status, or whether the port responds. A server that `greets` speaks first, as SSH does. */
export type Answer = number | "open" | "greets" | "none";

const TIMEOUT_MS = 5_000;
/** Docker's proxy accepts a connection even if the container does not, and then closes it. */
const SETTLE_MS = 500;

/** Asks a port once. */
export function ask(probe: Probe): Promise<Answer> {
  if (probe.protocol === "tcp") return askTcp(probe);
  return probe.protocol === "dns" ? askDns(probe) : askHttp(probe);
}

/** Tells whether an answer is an error, which says nothing about a move. */
export function isFailure(answer: Answer): boolean {
  return answer === "none" || answer === 429 || Number(answer) >= 500;
}

/** Asks twice. Returns undefined for an answer that is an error already, or that changes by itself. */
export async function steadyAnswer(probe: Probe): Promise<Answer | undefined> {
  const answer = await ask(probe);
  return !isFailure(answer) && isSameAnswer(answer, await ask(probe)) ? answer : undefined;
}

/** Tells whether an answer means the same as an earlier one. A refusal must stay the same refusal. */
export function isSameAnswer(before: Answer, after: Answer): boolean {
  if (typeof before !== "number") return after !== "none";
  if (typeof after !== "number") return false;
  // The probes themselves can run into a rate limit.
  if (after === 429) return true;
  return before < 400 ? Math.floor(before / 100) === Math.floor(after / 100) : before === after;
}

/** Names a probe for messages. */
export function describeProbe(probe: Probe): string {
  const { protocol, host, port, path = "" } = probe;
  return `${protocol}://${host === undefined ? endpointOf(probe) : `${host}:${port}`}${path}`;
}

/** Describes an answer for messages. */
export function answerText(answer: Answer): string {
  if (typeof answer === "number") return `status ${answer}`;
  return answer === "none" ? "no answer" : "open";
}

function endpointOf({ address, port }: Probe): string {
  return isIPv6(address) ? `[${address}]:${port}` : `${address}:${port}`;
}

function askTcp({ address, port }: Probe): Promise<Answer> {
  const socket = connect({ host: address, port, timeout: TIMEOUT_MS });
  return new Promise<Answer>((resolve) => {
    socket.on("connect", () => socket.setTimeout(SETTLE_MS));
    socket.on("timeout", () => resolve(socket.connecting ? "none" : "open"));
    socket.on("data", () => resolve("greets"));
    socket.on("error", () => resolve("none"));
    socket.on("close", () => resolve("none"));
  }).finally(() => socket.destroy());
}

/** Any response counts. Name servers answer for `localhost` without asking another. */
async function askDns(probe: Probe): Promise<Answer> {
  const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
  resolver.setServers([endpointOf(probe)]);
  try {
    await resolver.resolve4("localhost");
    return "open";
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === "ETIMEOUT" || code === "ECONNREFUSED" ? "none" : "open";
  }
}

function askHttp({ protocol, address, port, host, path = "/" }: Probe): Promise<Answer> {
  const request = (protocol === "https" ? httpsRequest : httpRequest)({
    host: address,
    port,
    path,
    headers: { "user-agent": "flotilla-migrate", ...(host && { host }) },
    ...(host && !isIP(host) && !host.startsWith("[") && { servername: host }),
    // Only the status is read, and nothing confidential is sent.
    rejectUnauthorized: false,
    agent: false,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return new Promise<Answer>((resolve) => {
    request.on("response", ({ statusCode }) => resolve(statusCode ?? "none"));
    request.on("error", () => resolve("none"));
    request.on("close", () => resolve("none"));
    request.end();
  }).finally(() => request.destroy());
}
