import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { getResponse, type RequestHandler } from "msw";
import type { HttpTransport } from "../../src/registry/index.js";

/** A transport that asks msw handlers directly. It opens no socket; an unhandled request throws. */
export function mockTransport(...handlers: RequestHandler[]): HttpTransport & { seen: Request[] } {
  const seen: Request[] = [];
  return {
    seen,
    async request({ url, method, headers, body }) {
      const bytes = body instanceof Readable ? await buffer(body) : body;
      const request = new Request(url, { method, headers, body: bytes ?? null });
      seen.push(request.clone());
      const response = await getResponse(handlers, request);
      if (response === undefined) throw new Error(`unhandled request: ${method} ${url}`);
      return {
        status: response.status,
        headers: Object.fromEntries(response.headers),
        body: Readable.from([Buffer.from(await response.arrayBuffer())]),
      };
    },
    async close() {},
  };
}
