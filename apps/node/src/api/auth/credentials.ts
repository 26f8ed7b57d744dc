import { parseUnitFile } from "@flotilla/units";
import type { Caller } from "./caller.js";

const KEY = /^SetCredential(Encrypted)?$/i;
/** Also matches assignments that the parser ignores, such as commented ones, with their continuations. */
const LINE = /^([ \t#;]*SetCredential(?:Encrypted)?[ \t]*=)((?:.*\\\r?\n)*.*)/gim;

/** Credential values need at least `deploy`, which could run a unit that prints them anyway. */
export function seesCredentials({ role }: Caller): boolean {
  return role === "deploy" || role === "admin";
}

/** Returns a unit file as the caller may see it. */
export function visibleContent(content: string, caller: Caller): string {
  return seesCredentials(caller) ? content : redactCredentials(content);
}

/** Replaces the data of each `SetCredential=` and `SetCredentialEncrypted=`, and keeps its name. */
export function redactCredentials(content: string): string {
  if (!/SetCredential/i.test(content)) return content;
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
