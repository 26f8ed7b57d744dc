import type { IncomingMessage, ServerResponse } from "node:http";
import type { Access } from "./auth/authenticator.js";
import type { Caller } from "./auth/caller.js";

/** A request that matched a route or a mount, whether or not it was authorized. */
export interface ObservedRequest {
  readonly request: IncomingMessage;
  /** The route, such as `PUT /flotilla/v1/units/:name`. A mount is `METHOD PREFIX/:path`. */
  readonly route: string;
  /** The access that the route requires. It is `read` for a mount, which checks the rest itself. */
  readonly access: Access;
  readonly parameters: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** Undefined if authentication failed. A caller whose role is too weak is present. */
  readonly caller: Caller | undefined;
  /** Resolves when the handler has returned or the request was refused. It never rejects. */
  readonly outcome: Promise<Outcome>;
}

/** The result of a request. */
export interface Outcome {
  /** The HTTP status. A streamed job that fails has status 200 and an `error`. */
  readonly status: number;
  readonly error?: unknown;
  /** Whether a worker passed the request on to a manager, which observes it too. */
  readonly forwarded: boolean;
  /** The JSON body, or the first line of an upload, if it was read. It may contain secrets. */
  readonly body?: unknown;
}

/** Is called once for each request, before its handler runs. It must not throw. */
export type Observer = (observed: ObservedRequest) => void;

interface Notes {
  body?: unknown;
  error?: unknown;
}

const notes = new WeakMap<IncomingMessage, Notes>();

/** Adds to a request's {@link Outcome} what only its handler can know. */
export function noteOutcome(request: IncomingMessage, note: Notes): void {
  notes.set(request, { ...notes.get(request), ...note });
}

/** Returns a request's body, if it was read. */
export function notedBody(request: IncomingMessage): unknown {
  return notes.get(request)?.body;
}

/** Returns the outcome of a request that was answered. */
export function outcomeOf(response: ServerResponse, forwarded: boolean): Outcome {
  return { status: response.statusCode, forwarded, ...notes.get(response.req) };
}
