import type { IncomingHttpHeaders } from "node:http";

/** A request to the stand-in. */
export interface Request {
  readonly method: string;
  readonly url: URL;
  readonly headers: IncomingHttpHeaders;
  // biome-ignore lint/suspicious/noExplicitAny: the handlers check the fields that they use.
  readonly body: any;
}

/** A response of the stand-in. */
export interface Reply {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

/** The user and project of a valid token. */
export interface Caller {
  readonly userId: string;
  readonly projectId: string;
}

const FAULT_NAMES: Readonly<Record<number, string>> = {
  400: "badRequest",
  401: "error",
  403: "forbidden",
  404: "itemNotFound",
  409: "conflictingRequest",
  413: "overLimit",
  429: "overLimit",
  503: "serviceUnavailable",
};

export function ok(body: unknown): Reply {
  return { status: 200, body };
}

/** An error in Nova's format. */
export function fault(status: number, message: string, headers: Reply["headers"] = {}): Reply {
  const name = FAULT_NAMES[status] ?? "computeFault";
  return { status, headers, body: { [name]: { code: status, message } } };
}

/** One page of a collection. As in Nova, a full page has a `next` link even if it is the last. */
export function page(
  key: string,
  items: readonly { readonly id: string }[],
  url: URL,
  pageSize: number,
): Reply {
  const marker = url.searchParams.get("marker");
  const start = items.findIndex(({ id }) => id === marker) + 1;
  if (marker !== null && start === 0) return fault(400, `marker [${marker}] not found`);
  const limit = Math.min(Number(url.searchParams.get("limit")) || pageSize, pageSize);
  const shown = items.slice(start, start + limit);
  if (shown.length < limit) return ok({ [key]: shown });
  const next = new URL(url);
  next.searchParams.set("marker", shown.at(-1)!.id);
  return key === "images"
    ? ok({ images: shown, next: next.pathname.replace("/image", "") + next.search })
    : ok({ [key]: shown, [`${key}_links`]: [{ rel: "next", href: next.href }] });
}
