import type { AuditEntry } from "@flotilla/client";
import { describeError } from "../../api/http-errors.js";
import type { ObservedRequest, Outcome } from "../../api/observed-request.js";
import { TEXT_MAX } from "./records.js";

/** Body fields that name the target of a route without parameters. The first one present is used. */
const TARGET_FIELDS =
  "name reference tags image images source volume prefix repository version host finding".split(
    " ",
  );
/**
 * The only other fields of a body or query that are recorded. None of them holds a secret. An object is
 * recorded with all its fields. routes.test.ts fails for a field that is neither here nor exempt there.
 */
const DETAIL_FIELDS = [
  "accept grant revoke limits role project user path port signal revision backup as target",
  "request.services request.remove request.retire request.volumes request.keys request.revision",
  "request.copy request.checkpoint request.checkpointPolicy request.leaveOut request.data",
  "availability count desired desiredState min max cpu memory units machine",
  "again force replace copy orphaned all keep keepServers keepTemplate resume skipFailed",
  "allowDowngrade skipVerify requireSignatures fingerprint digest upload",
  "type severity updates provider channel source.reference network publish volumes interface",
  "trustedProxies proxyProtocol accessLog dns.provider dns.domains dns.resolvers eab.keyId",
  "deployment services request.units request.revertProtection keepProtection",
  "exclude include request.imagesFrom request.atomic request.replicas request.provenance.commit",
  "schedule verifySchedule use unit mounts subnet gateway ipRange reserved driver parent mode",
  "request.profiles request.images to prefer service right tls via",
  "request.resume entry owner.unit owner.destination moved skipDamaged addresses",
  "branch commit hostKey access endpoint clusterEndpoints address client",
].flatMap((line) => line.split(" "));
/** The lengths to which lists are shortened, until all details fit. */
const LIST_LENGTHS = [10, 3, 1];
/** Matches a URL, a login or a token that was given in place of a name. */
const CREDENTIAL = /:\/\/|:[^/@]*@(?!sha\d+:)|flotilla_[0-9a-f]{12}_|flj1_/;

/**
 * Returns the target and details of a request. It reads only the fields that are listed above.
 * `targetName` is the name of a target that the path identifies by its ID.
 */
export function subjectOf(
  { parameters, query }: Pick<ObservedRequest, "parameters" | "query">,
  body: unknown,
  targetName?: string,
): Pick<AuditEntry, "target" | "details"> {
  const field = (path: string): unknown =>
    path.split(".").reduce(member, body) ?? query.get(path) ?? undefined;
  const named = Object.values(parameters)
    .map((value) => textOf(value))
    .join(" ");
  const targetField = named ? undefined : TARGET_FIELDS.find((name) => textOf(field(name)));
  const entries: (readonly [string, unknown])[] = [
    ["name", targetName],
    ...DETAIL_FIELDS.flatMap((path) => flattened(path.replace("request.", ""), field(path))),
    ...TARGET_FIELDS.filter((name) => name !== targetField).map(
      (name) => [name, field(name)] as const,
    ),
    ["program", programOf(field("argv") ?? field("command"))],
  ];
  const texts = LIST_LENGTHS.map((length) =>
    entries
      .map(([name, value]) => `${name}=${textOf(value, length)}`)
      .filter((text) => !/^[^=]*=$/.test(text))
      .join(" "),
  );
  const details = texts.find((text) => text.length <= TEXT_MAX) ?? texts.at(-1);
  return {
    target: clipped(targetField === undefined ? named : textOf(field(targetField))),
    ...(details && { details: clipped(details) }),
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

/** Returns a field of a value that may not be an object. */
export function member(value: unknown, name: string): unknown {
  return typeof value === "object" ? (value as Record<string, unknown> | null)?.[name] : undefined;
}

/** A null removes a setting. */
function flattened(name: string, value: unknown): (readonly [string, unknown])[] {
  if (typeof value !== "object" || Array.isArray(value)) return [[name, value]];
  return Object.entries(value ?? {})
    .slice(0, 20)
    .map(([key, one]) => [`${name}.${textOf(key)}`, one ?? "none"]);
}

function textOf(value: unknown, length = 10): string {
  const values: unknown[] = Array.isArray(value) ? value : [value];
  const texts = values
    .slice(0, length)
    .map((each) => member(each, "name") ?? member(each, "source") ?? each)
    .filter((each) => ["string", "number", "boolean"].includes(typeof each))
    .map((each) => String(each).slice(0, 2 * TEXT_MAX))
    .map((text) => (CREDENTIAL.test(text) ? "(hidden)" : text));
  return [...texts, ...(values.length > length ? [`+${values.length - length}`] : [])].join(",");
}

/** Arguments often hold passwords, and so can a first word such as `PASSWORD=x psql`. */
function programOf(command: unknown): string {
  const program = Array.isArray(command) ? textOf(command[0]) : "";
  return /^[\w./+-]+$/.test(program) ? program : "";
}
