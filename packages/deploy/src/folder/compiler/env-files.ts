/** Reads the env files that lie in a folder. Their variables reach the machines as a secret. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { messageOf } from "@flotilla/internal";
import { parseEnvironmentFile, splitWords } from "@flotilla/units";
import { isEnvironmentName } from "@flotilla/units/internal";
import { readUnitText } from "../../unit-files/unit-file-limit.js";
import type { Draft, Line } from "./draft.js";
import type { LocalVariables } from "./folder.js";
import { checkablePath } from "./mounts.js";

/** A path of the machine begins with a slash, a directory's specifier or a variable. */
export const ON_MACHINE: RegExp = /^-?(?:\/|%[^iIjJnNpP]|\$)/;

/** Reads the relative EnvironmentFile= lines of a section. */
export function readEnvFiles(draft: Draft, section: string, directory: string): LocalVariables {
  const values = new Map<string, string>();
  const lines: Line[] = [];
  for (const line of draft.lines(section, "EnvironmentFile")) {
    const paths = section === "Service" ? [line.value] : wordsOf(line);
    const relative = paths.filter((path) => !ON_MACHINE.test(path));
    if (relative.length < paths.length) {
      if (lines.length + relative.length > 0) refuseOrder(draft, line);
      continue;
    }

    const files = relative.map((path) => ({
      path: resolve(directory, draft.expand(path.replace(/^-/, ""))),
      isOptional: path.startsWith("-"),
    }));
    for (const { path, isOptional } of files) {
      if (isOptional && !existsSync(path)) continue;
      for (const [name, value] of readVariables(draft, line, path)) values.set(name, value);
    }
    line.value = files.map(({ path }) => checkablePath(path)).join(" ");
    lines.push(line);
  }

  if (section === "Container") for (const name of overridingNames(draft)) values.delete(name);
  return { draft, values, lines };
}

/** A secret overrides all of the machine's files, so those cannot come later. */
function refuseOrder(draft: Draft, line: Line): void {
  const message = "A file of the machine cannot override a file of the folder.";
  const hint = "Name the absolute paths first, on lines of their own.";
  draft.refuse(line, "conflicting-settings", message, hint);
}

function readVariables(draft: Draft, line: Line, path: string): [string, string][] {
  let text: string;
  try {
    text = readUnitText(path);
  } catch (error) {
    const cause = existsSync(path) ? messageOf(error) : `${path} does not exist`;
    const hint = "Create it as UTF-8 text, or give the absolute path of a file on the machines.";
    draft.refuse(line, "missing-file", `Cannot read the env file: ${cause}.`, hint);
    return [];
  }
  if (line.section === "Service") return Object.entries(parseEnvironmentFile(text).variables);

  // In Podman's format, quotes are part of the value. trimStart() also removes a byte order mark.
  const entries = text.split(/\r\n?|\n/).map((entry) => entry.trimStart());
  return entries
    .filter((entry) => /^[^#=]/.test(entry))
    .flatMap((entry): [string, string][] => {
      const [name = "", value] = entry.split(/=(.*)/s);
      if (value !== undefined) return [[name, value]];

      // A name alone passes the variable of [Service] on.
      const passed = name.trimEnd();
      if (isEnvironmentName(passed) && !overridingNames(draft).includes(passed)) {
        draft.add("Container", "Environment", passed);
      }
      return [];
    });
}

/** Lists the variables that a container sets by other means, which Podman prefers to its env files. */
function overridingNames(draft: Draft): string[] {
  const written = draft.lines("Container", "Environment").filter(({ origin }) => origin);
  const secrets = draft.lines("Container", "Secret").flatMap(wordsOf);
  return [
    ...written.flatMap(wordsOf).map((word) => word.split("=", 1)[0] ?? ""),
    ...secrets
      .filter((secret) => secret.includes(",type=env"))
      .map((secret) => /,target=([^,]*)/.exec(secret)?.[1] ?? secret.split(",", 1)[0] ?? ""),
  ];
}

function wordsOf({ value }: Line): readonly string[] {
  return splitWords(value, { unescape: false, relaxQuotes: true });
}
