import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { SpawnFailure } from "../runtime.js";

/**
 * The options that make a container runtime log to `file`. crun logs text, because it also uses
 * that format on the container's standard error if the final execve fails.
 */
export function logOptions(program: string, file: string): string[] {
  return ["--log", file, "--log-format", program === "crun" ? "text" : "json"];
}

/**
 * Explains a failed start from the files in its bundle: `error` of `helper/container.pl`, or the
 * `log` of crun or runc.
 */
export async function runtimeFailure(bundle: string, failure: SpawnFailure): Promise<SpawnFailure> {
  const read = (name: string): Promise<string> =>
    readFile(join(bundle, name), "utf8").catch(() => "");
  const setUpError = (await read("error")).trim();
  if (setUpError !== "") return { step: "NAMESPACE", exitCode: 226, message: setUpError };
  const log = await read("log");
  const message = lastError(log) ?? lastLine(log) ?? failure.message;
  if (/executable|exec: |execve|exec container process|exec \//i.test(message)) {
    return { step: "EXEC", exitCode: 203, message };
  }
  return { step: "NAMESPACE", exitCode: 226, message };
}

/**
 * The message of the last error in a log, or of the last entry if there is no error. Entries are
 * JSON objects, on one line or several, with or without a line break between them.
 */
export function lastError(log: string): string | undefined {
  const entries = objectsIn(log).filter((entry) => typeof entry.msg === "string");
  const entry = entries.findLast(({ level }) => level === "error" || level === "fatal");
  return (entry ?? entries.at(-1))?.msg?.trim();
}

function lastLine(log: string): string | undefined {
  const line = log.trim().split("\n").at(-1);
  return line?.replace(/^\d{4}-\d\d-\d\dT[\d:.]+Z: /, "") || undefined;
}

interface LogEntry {
  readonly msg?: string;
  readonly level?: string;
}

function objectsIn(text: string): LogEntry[] {
  const entries: LogEntry[] = [];
  let [start, depth] = [0, 0];
  // Strings are matched whole, so that braces in them do not count.
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]|\\.)*"|[{}]/g)) {
    if (token === "{" && depth++ === 0) start = index;
    if (token !== "}" || depth === 0 || --depth > 0) continue;
    try {
      entries.push(JSON.parse(text.slice(start, index + 1)) as LogEntry);
    } catch {
      // Not an entry. The others still count.
    }
  }
  return entries;
}
