import type { Acceptance, Consequence, ErrorBody, Route, Routes } from "@flotilla/client";
import { isCommandKey, logOut, token } from "./session.js";

/** A failed API call. `status` is 0 if there was no response. */
export class ApiError extends Error {
  readonly status: number;
  readonly hint: string | undefined;
  /** Those that the request must accept, if the cluster has refused it for them. */
  readonly consequences: readonly Consequence[];

  constructor(
    status: number,
    message: string,
    hint?: string,
    consequences: readonly Consequence[] = [],
  ) {
    super(message);
    this.status = status;
    this.hint = hint;
    this.consequences = consequences;
  }
}

/** A call that has not reached flotillad, or whose response has not come back. It may succeed later. */
export class NoResponse extends ApiError {}

export type Input<R extends Route> = {
  readonly parameters?: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, string | number | boolean | undefined>>;
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
  readonly body?: Routes[R] extends { takes: infer Body } ? Body : never;
  /** Added to the body. It is empty unless the route has named consequences, so any route can be given it. */
  readonly acceptance?: Acceptance;
};

const TIMEOUT_MS = 30_000;
const READ_ONLY_POSTS: readonly Route[] = [
  "POST /flotilla/v1/plan",
  "POST /flotilla/v1/deployments/:name/plan",
  "POST /flotilla/v1/deployments/:name/images",
];

/** Sends a request and returns the response with its body unread. Rejects with ApiError. */
export async function open<R extends Route>(route: R, input: Input<R> = {}): Promise<Response> {
  const [method = "", pattern = ""] = route.split(" ");
  const path = pattern.replaceAll(/:(\w+)/g, (_, name: string) =>
    encodeURIComponent(input.parameters?.[name] ?? ""),
  );
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(input.query ?? {})) {
    if (value !== undefined) query.set(name, String(value));
  }
  const { accept } = input.acceptance ?? {};
  const body = accept ? Object.assign({}, input.body, { accept }) : input.body;
  const sent = token.peek();
  const response = await fetch(`${path}?${query}`, {
    method,
    headers: { authorization: `Bearer ${sent}`, "content-type": "application/json" },
    body: body === undefined ? null : JSON.stringify(body),
    cache: "no-store",
    signal: input.signal ?? null,
  }).catch(() => {
    const isReadOnly = method === "GET" || READ_ONLY_POSTS.includes(route);
    const hint = isReadOnly ? undefined : "The change may have been made; check first.";
    throw new NoResponse(0, whyNoResponse(sent, input.signal), hint);
  });
  if (response.ok) return response;
  const { error } = (await response.json().catch(() => ({}))) as Partial<ErrorBody>;
  const message = error?.message ?? `HTTP ${response.status}`;
  if (response.status === 401 && sent === token.peek()) logOut(message);
  // `flotilla dashboard` answers in place of a server that it cannot reach.
  if (error?.code === "unreachable") throw new NoResponse(response.status, message, error.hint);
  throw errorOf(response.status, { ...error, message });
}

function whyNoResponse(sent: string | undefined, signal: AbortSignal | undefined): string {
  if (signal?.aborted) return "The server has not responded in time.";
  if (sent !== undefined && isCommandKey(sent)) {
    return "The command flotilla dashboard has ended, or its tunnel is closed. Run it again for a new link.";
  }
  return navigator.onLine ? "The server does not respond." : "This device is offline.";
}

/** Converts an error of the API. The hint of a refusal for consequences names an option of the command, and is left out. */
export function errorOf(
  status: number,
  { message, hint, consequences }: Pick<ErrorBody["error"], "message" | "hint" | "consequences">,
): ApiError {
  return new ApiError(status, message, consequences?.length ? undefined : hint, consequences);
}

/** Calls a route that returns JSON or nothing. */
export async function call<R extends Route>(
  route: R,
  input: Input<R> = {},
): Promise<Routes[R]["gives"]> {
  const text = await readText(route, input);
  return text === "" ? null : JSON.parse(text);
}

/** Calls a route that returns a limited number of JSON lines. */
export async function callForLines<R extends Route>(
  route: R,
  input: Input<R>,
): Promise<Routes[R]["gives"][]> {
  const lines = (await readText(route, input)).split("\n");
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line));
}

async function readText<R extends Route>(route: R, input: Input<R>): Promise<string> {
  const timeout = AbortSignal.timeout(input.timeoutMs ?? TIMEOUT_MS);
  const signal = input.signal ? AbortSignal.any([input.signal, timeout]) : timeout;
  return (await open(route, { ...input, signal })).text();
}

/** For `catch`: turns "not found" into undefined. */
export function ifNotFound(error: unknown): undefined {
  if (error instanceof ApiError && error.status === 404) return undefined;
  throw error;
}
