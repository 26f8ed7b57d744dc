import type { AuditEntry } from "@flotilla/client";
import { describeError } from "../../api/http-errors.js";
import type { ObservedRequest, Outcome } from "../../api/observed-request.js";
import { TEXT_MAX } from "./records.js";

/** Body fields that name the target of a route without parameters. The first one present is used. */
const TARGET_FIELDS = ["name", "reference", "tags", "image", "images", "source"];
/** The only other fields of a body or query that are recorded. None of them holds a secret. */
const DETAIL_FIELDS = [
  "availability",
  "backup",
  "count",
  "desired",
  "desiredState",
  "force",
  "path",
  "revision",
  "role",
  "signal",
  "user",
];
/** Matches a URL, a login or a token that was given in place of a name. */
const CREDENTIAL = /:\/\/|:[^/@]*@(?!sha\d+:)|flotilla_[0-9a-f]{12}_|flj1_/;

/** Returns the target and details of a request. It reads only the fields that are listed above. */
export function subjectOf(
  { parameters, query }: Pick<ObservedRequest, "parameters" | "query">,
  body: unknown,
): Pick<AuditEntry, "target" | "details"> {
  const fields = (typeof body === "object" && body !== null ? body : {}) as Record<string, unknown>;
  const field = (name: string): string => textOf(fields[name] ?? query.get(name));
  const named = Object.values(parameters).map(textOf).join(" ");
  const target = named || (TARGET_FIELDS.map(field).find(Boolean) ?? "");
  const details = [
    ...DETAIL_FIELDS.map((name) => [name, field(name)]),
    ["project", field("project")],
    ["program", programOf(fields["argv"] ?? fields["command"])],
  ].flatMap(([name, value]) => (value ? `${name}=${value}` : []));
  return {
    target: clipped(target),
    ...(details.length === 0 ? {} : { details: clipped(details.join(" ")) }),
  };
}

/** Returns how a request ended. An error's message is left out, because it may quote the request. */
export function endOf(
  { status, error }: Pick<Outcome, "status" | "error">,
  isDisconnected: boolean,
): Pick<AuditEntry, "outcome" | "error"> {
  if (error === undefined && status < 400) return { outcome: "ok" };
  const [errorStatus, body] = error === undefined ? [status] : describeError(error);
  const code = clipped(body?.error.code ?? `http-${status}`);
  if (errorStatus === 401 || errorStatus === 403) return { outcome: "refused", error: code };
  return isDisconnected ? { outcome: "interrupted" } : { outcome: "failed", error: code };
}

/** Shortens text to the length of a field, and replaces control characters. */
export function clipped(text: string): string {
  const short = text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX - 1)}…` : text;
  return short.replaceAll(/[\p{Cc}\p{Cf}]/gu, "?");
}

function textOf(value: unknown): string {
  const values: unknown[] = Array.isArray(value) ? value.slice(0, 10) : [value];
  return values
    .filter((each) => ["string", "number", "boolean"].includes(typeof each))
    .map((each) => String(each).slice(0, 2 * TEXT_MAX))
    .map((text) => (CREDENTIAL.test(text) ? "(hidden)" : text))
    .join(",");
}

/** Arguments often hold passwords, and so can a first word such as `PASSWORD=x psql`. */
function programOf(command: unknown): string {
  const program = Array.isArray(command) ? textOf(command[0]) : "";
  return /^[\w./+-]+$/.test(program) ? program : "";
}
