import type { ServerResponse } from "node:http";
import { parseUnitFile } from "@flotilla/units";
import type { Caller } from "./caller.js";

const KEY = /^SetCredential(Encrypted)?$/i;
/** Also matches assignments that the parser ignores, such as commented ones, with their continuations. */
const LINE = /^([ \t#;]*SetCredential(?:Encrypted)?[ \t]*=)((?:.*\\\r?\n)*.*)/gim;

const MENTION = /SetCredential/i;

/** The responses in progress whose callers may not see credential values. */
const restricted = new WeakSet<ServerResponse>();

/** Credential values need at least `deploy`, which could run a unit that prints them anyway. */
export function seesCredentials({ role }: Caller): boolean {
  return role === "deploy" || role === "admin";
}

/** Makes {@link visibleJson} redact this response, unless its caller may see credentials. */
export function restrictResponse(response: ServerResponse, caller: Caller): void {
  if (!seesCredentials(caller)) restricted.add(response);
}

/** Serializes a response's body. Every string is redacted, so no route has to know where it has a file. */
export function visibleJson(response: ServerResponse, body: unknown): string {
  const text = JSON.stringify(body);
  if (!restricted.has(response) || !MENTION.test(text)) return text;
  return JSON.stringify(body, (_, value: unknown) =>
    typeof value === "string" ? redactCredentials(value) : value,
  );
}

/** Returns a unit file as the caller may see it. Call it before taking a file apart for a response. */
export function visibleContent(content: string, caller: Caller): string {
  return seesCredentials(caller) ? content : redactCredentials(content);
}

/** Replaces the data of each `SetCredential=` and `SetCredentialEncrypted=`, and keeps its name. */
export function redactCredentials(content: string): string {
  if (!MENTION.test(content)) return content;
  const { text, assignments } = parseUnitFile(content);
  let result = "";
  let from = 0;
  for (const { key, valueStart, valueEnd } of assignments) {
    if (!KEY.test(key)) continue;
    result += text.slice(from, valueStart) + redact(text.slice(valueStart, valueEnd));
    from = valueEnd;
  }
  result += text.slice(from);
  return result.replace(LINE, (_, start: string, value: string) => start + redact(value));
}

function redact(value: string): string {
  if (value.trim() === "") return value;
  return `${/^[ \t]*[^\s:\\]+:/.exec(value)?.[0] ?? ""}[redacted]`;
}
