import { ImageError } from "../errors.js";
import type { HttpResponse } from "./transport.js";

const ERROR_BYTES_MAX = 64 * 1024;

/** Makes text from a server or helper safe for one line of a terminal. */
export function printable(text: string): string {
  return text
    .replace(/[\p{Cc}\p{Cf}\s]+/gu, " ")
    .trim()
    .slice(0, 300);
}

/** Reads a whole body of at most `bytesMax` bytes. */
export async function readBody(
  response: HttpResponse,
  bytesMax: number,
  subject: string,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response.body) {
    size += chunk.length;
    if (size > bytesMax) {
      throw new ImageError("too-large", `${subject} exceeds the limit of ${bytesMax} bytes`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Drains an unneeded body, so that its connection can be reused. */
export async function discard(response: HttpResponse): Promise<void> {
  await readBody(response, ERROR_BYTES_MAX, "response").catch(() => {});
}

/** Consumes an unexpected response and returns the error for it. */
export async function refusal(response: HttpResponse, operation: string): Promise<ImageError> {
  return new ImageError("registry", `cannot ${operation}: ${await describeResponse(response)}`);
}

/** Consumes an error response and returns its status with the registry's explanation. */
export async function describeResponse(response: HttpResponse): Promise<string> {
  const body = await readBody(response, ERROR_BYTES_MAX, "response").then(String, () => "");
  let detail = response.headers["content-type"]?.startsWith("text/plain") ? body : "";
  try {
    const json = JSON.parse(body);
    const first = json.errors?.[0];
    detail = String(first?.message ?? first?.code ?? json.details ?? json.error_description ?? "");
  } catch {
    // Proxies and object stores answer in HTML or XML; the status is enough.
  }
  detail = printable(detail);
  return detail === "" ? `HTTP ${response.status}` : `HTTP ${response.status}: ${detail}`;
}
