import { parseUnitFile } from "../../syntax/parse.js";
import type { AssignmentNode, UnitFile } from "../../syntax/tree.js";
import { parseEnvironment } from "../../values/environment.js";
import type { Refusal } from "../support.js";

// Quadlet copies the values of keys into ExecStart=, where systemd replaces the variables of
// [Service]. A cluster needs images, ports and volumes before it chooses a machine, so it replaces
// them when it loads the file.

/** Values by name. They may contain specifiers. */
export type KeyVariables = ReadonlyMap<string, string>;

/** In these keys, the machine replaces variables when it runs the command. */
const EXPANDED_AT_START = /^(?:Exec|Entrypoint|Environment|HealthCmd|ReloadCmd)$/;

/** These keys hold a list of words, in which a variable's value must stay one word. */
const WORD_LISTS =
  /^(?:(?:Add|Drop)Capability|AddDevice|EnvironmentFile|Label|Mount|PodmanArgs|Secret|Sysctl)$/;

/** systemd gives these to the units of a user, for whom most Quadlet files are written. */
const OF_THE_MANAGER = { HOME: "%h", USER: "%u", XDG_RUNTIME_DIR: "%t" };

/** Returns the values of a key of [Service] that no later, empty one has reset. */
function serviceValues(files: readonly UnitFile[], key: string): string[] {
  const values = files.flatMap((file) => file.values("Service", key));
  return values.slice(values.lastIndexOf("") + 1);
}

/**
 * Returns the variables that are known without a machine. An environment file overrides
 * Environment=, so none is known if [Service] has such files and `ofFiles` is absent.
 */
export function keyVariables(
  files: readonly UnitFile[],
  ofFiles?: Readonly<Record<string, string>>,
): KeyVariables {
  if (ofFiles === undefined && serviceValues(files, "EnvironmentFile").length > 0) return new Map();

  const variables = new Map(Object.entries(OF_THE_MANAGER));
  for (const line of serviceValues(files, "Environment")) {
    for (const assignment of parseEnvironment(line).assignments) {
      const [name = "", value = ""] = assignment.split(/=(.*)/s);
      variables.set(name, value);
    }
  }
  for (const [name, value] of Object.entries(ofFiles ?? {})) {
    variables.set(name, value.replaceAll("%", "%%"));
  }
  return variables;
}

/** Whether a line may have variables that are replaced when the file is loaded. */
export function hasKeyVariables({ section, key, value }: AssignmentNode): boolean {
  const isQuadlets = section === "Container" || section === "Pod";
  return isQuadlets && value.includes("$") && !EXPANDED_AT_START.test(key);
}

/** Returns a line's value with the known variables replaced. As in systemd, `$NAME` must stand alone. */
export function expandedValue({ key, value }: AssignmentNode, variables: KeyVariables): string {
  return value.replace(/\$\$|\$\{(\w+)\}|^\$(\w+)$/g, (written, braced?: string, bare?: string) => {
    const found = variables.get(braced ?? bare ?? "");
    if (found === undefined || /\p{Cc}|\\$/u.test(found)) return written;
    const mustStayOneWord = braced !== undefined && WORD_LISTS.test(key);
    return mustStayOneWord ? escapeInWord(found).replaceAll("$", "\\x24") : found;
  });
}

/** Escapes the characters that end or quote a word. The result is valid inside quotes too. */
export function escapeInWord(text: string): string {
  return text.replace(/[ \t\r\n"'\\]/g, (character) => {
    return `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
  });
}

/** Refuses a variable that remains after the expansion. In a label, it is plain text. */
export function checkVariables(line: AssignmentNode): Refusal | undefined {
  if (!hasKeyVariables(line) || line.key === "Label") return undefined;
  const [written, name] = /\$(?=[\w{])\{?(\w*)(?:[^}\s]*\})?/.exec(line.value) ?? [];
  if (written === undefined) return undefined;
  if (written !== `\${${name}}` && written !== line.value) {
    return [`${written} is not expanded`, `Write \${${name}}, and set it in [Service].`];
  }
  return [
    `the value of ${name} is not known before the unit has a machine`,
    `Set Environment=${name}=… in [Service], and name no EnvironmentFile= of the machine there. In a folder of units, a relative one works.`,
  ];
}

/**
 * Replaces the variables of [Service] in the keys of [Container] and [Pod], as `loadUnit` does. Each
 * line keeps its number. Pass `ofFiles` if you have read all environment files of [Service].
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Container]\nImage=nginx:${TAG}\n");
 * expandKeyVariables(file, { TAG: "1.27" }).values("Container", "Image"); // ["nginx:1.27"]
 * ```
 */
export function expandKeyVariables(
  file: UnitFile,
  ofFiles?: Readonly<Record<string, string>>,
): UnitFile {
  const variables = keyVariables([file], ofFiles);
  const parts = file.nodes.map((node) => {
    const written = file.text.slice(node.start, node.end);
    if (node.kind !== "assignment" || !hasKeyVariables(node)) return written;
    const value = expandedValue(node, variables);
    // An empty value would reset the key.
    if (value === node.value || value === "") return written;
    return `${node.key}=${value}${written.replace(/[^\n]/g, "")}`;
  });
  return parseUnitFile(parts.join(""), { file: file.file });
}
