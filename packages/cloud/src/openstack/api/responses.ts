import * as v from "valibot";
import { ProviderError, type ProviderErrorCode } from "../../providers/provider-error.js";
import type { HttpResponse } from "./http.js";

const MESSAGE_LENGTH_MAX = 400;
const RETRY_AFTER_MS_MAX = 3_600_000;
/** Nova answers 403 both for an exhausted quota and for a missing permission. */
const OVER_QUOTA = /quota|limit exceeded|over a limit|maximum number of .* exceed/i;
/** Join tokens, Keystone tokens and encoded user data. IDs and host names are shorter. */
const OPAQUE = /flj1_[\w-]*|[\w+/=-]{72,}/g;

const HINTS: Partial<Record<ProviderErrorCode, string>> = {
  quota: "delete unused servers or have the quota raised; see: openstack limits show --absolute",
  authentication: "check that the credentials are current and have the member role in the project",
};

/** Makes a server's text fit for messages: one short line, without secrets. */
export function clean(text: string, secrets: readonly string[]): string {
  const known = secrets.reduce((rest, secret) => rest.replaceAll(secret, "[hidden]"), text);
  const line = known
    // Validation errors repeat the refused value, which may be the user data.
    .replace(/(attribute user_data\.).*/s, "$1")
    .replaceAll(OPAQUE, "[hidden]")
    .replaceAll(/(<br ?\/?>|[\s\p{Cc}\p{Cf}])+/gu, " ")
    .trim();
  return line.length > MESSAGE_LENGTH_MAX ? `${line.slice(0, MESSAGE_LENGTH_MAX)}…` : line;
}

/** The error for a response that is not a success. */
export function failure(
  action: string,
  { status, headers, json }: HttpResponse,
  secrets: readonly string[],
): ProviderError {
  const message = messageIn(json);
  const retryAfterMs = delayOf(headers["retry-after"], headers.date);
  const code = codeOf(status, message, retryAfterMs);
  const id = /^req-[\da-f-]{36}/.exec(String(headers["x-openstack-request-id"]))?.[0];
  const detail = [`HTTP ${status}`, id ?? []].flat().join(", ");
  const reason = message ? `${clean(message, secrets)} (${detail})` : detail;
  const isRedirect = status >= 300 && status < 400;
  return new ProviderError(code, `cannot ${action}: ${reason}`, {
    retryAfterMs,
    hint: isRedirect ? "redirects are not followed; configure the final URL" : HINTS[code],
  });
}

/** Checks the body of a successful response. */
export function decode<Schema extends v.GenericSchema>(
  action: string,
  schema: Schema,
  json: unknown,
): v.InferOutput<Schema> {
  const result = v.safeParse(schema, json, { abortEarly: true });
  if (result.success) return result.output;
  const place = v.getDotPath(result.issues[0]) ?? "body";
  throw new ProviderError("unavailable", `cannot ${action}: the response has no valid ${place}`);
}

function codeOf(status: number, message: string, delayMs: number | undefined): ProviderErrorCode {
  if (status === 429) return "rate-limit";
  if ((status === 403 || status === 413) && OVER_QUOTA.test(message)) return "quota";
  // Older rate limiters answer 413.
  if (status === 413 && delayMs !== undefined) return "rate-limit";
  if (status === 403 && /zero disk/.test(message)) return "invalid";
  if (status === 401 || status === 403) return "authentication";
  return status >= 500 || status === 408 ? "unavailable" : "invalid";
}

/** Nova, Keystone and Neutron wrap the message in one object, whose key varies. Glance does not. */
function messageIn(json: unknown): string {
  const candidates = [json, ...Object.values(Object(json))].map((each) => Object(each).message);
  return candidates.find((each) => typeof each === "string") ?? "";
}

/** `Retry-After` is a number of seconds, or a time on the server's clock. */
function delayOf(header: string | undefined, now = ""): number | undefined {
  if (header === undefined) return undefined;
  const ms = /^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - Date.parse(now);
  return ms > 0 ? Math.min(ms, RETRY_AFTER_MS_MAX) : undefined;
}
