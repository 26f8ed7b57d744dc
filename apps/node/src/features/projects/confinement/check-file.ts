import type { ProjectRefusal } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import {
  type AssignmentNode,
  containerNameOf,
  loadUnit,
  parseUnitFile,
  serviceNameOf,
  type UnitFile,
  type UnitModel,
} from "@flotilla/units";
import {
  attachmentOf,
  expandKeyVariables,
  podContainerFiles,
  podNameOf,
} from "@flotilla/units/internal";
import { ALLOWED_KEYS, type Problem, type Reference, ruleOf } from "./allowed-keys.js";

/** A line of a unit file. */
export type Place = Pick<ProjectRefusal, "file" | "line" | "key" | "value">;

/** The result of checking a file's text. Its references are still to be checked. */
export interface CheckedFile {
  readonly refusals: ProjectRefusal[];
  readonly references: { readonly reference: Reference; readonly place: Place }[];
  /** Absent if anything was refused. */
  readonly model?: UnitModel;
}

/** Each line with a reference is loaded separately, on the daemon's thread. */
const LINES_MAX = 2_000;

/** Pins are copied to the stored file, so they must not hold what a parser takes for a line end. */
const TRAILER = /^[\w\n .,:/@+=~[\]-]*$/;

/** Checks a unit file, and the containers in it if it is a pod, against the allowed keys. */
export function checkFile(project: string, unit: string, content: string): CheckedFile {
  const { source } = splitPins(content);
  const parsed = parseUnitFile(source);
  const has = (section: string): boolean => parsed.sections.some(({ name }) => name === section);
  const file = (has("Pod") ? podNameOf(unit) : has("Container") && containerNameOf(unit)) || unit;
  const result: CheckedFile = { refusals: [], references: [] };
  const refuse = (key: string, [reason, hint]: Problem, line = 1): CheckedFile => {
    result.refusals.push({ file, line, key, reason, hint });
    return result;
  };
  if (parsed.assignments.length > LINES_MAX) {
    return refuse("the file", [`it has more than ${LINES_MAX} settings`, "split the service"]);
  }
  if (!TRAILER.test(content.slice(source.length))) {
    const line = parsed.position(source.length).line + 2;
    refuse("[X-Flotilla-Pins]", ["it has invalid characters", "remove the section"], line);
  }
  checkLines(project, file, parsed, has("Pod"), result);
  for (const one of has("Pod") ? podContainerFiles(parsed) : []) {
    checkLines(project, one.file, parseUnitFile(one.content), false, result);
    const reference = { kind: "unit", name: serviceNameOf(one.file) } as const;
    result.references.push({ reference, place: { file: one.file, line: 1, key: "the name" } });
  }
  if (result.refusals.length > 0) return result;

  const { unit: model, diagnostics } = loadUnit(unit, parseUnitFile(content));
  if (model === undefined) {
    const error = diagnostics.find(({ severity }) => severity === "error");
    const problem: Problem = [error?.message ?? "it is not valid", error?.hint ?? "correct it"];
    return refuse("the file", problem, error?.span.start.line);
  }
  const attachment = attachmentOf(model);
  if (attachment === undefined && model.timer === undefined) {
    return refuse("the unit", ["it is not a container, pod or timer", "use a .container file"]);
  }
  if (attachment?.network === "default" && model.container?.pod === undefined) {
    const header = parsed.sections.find(({ name }) => name === "Container" || name === "Pod");
    const hint = `add Network=${project}_default`;
    const reason = "without it, the unit would join the network that all projects share";
    return refuse("Network=", [reason, hint], header?.span.start.line);
  }
  return { ...result, model };
}

function checkLines(
  project: string,
  file: string,
  parsed: UnitFile,
  isPod: boolean,
  { refusals, references }: CheckedFile,
): void {
  const refuse = (place: Place, [reason, hint]: Problem): void =>
    void refusals.push({ ...place, reason, hint });
  let isOwn = true;
  for (const node of parsed.nodes) {
    const { line } = parsed.position(node.start);
    if (node.kind === "invalid") {
      refuse({ file, line, key: "this line" }, ["it is not a setting", "remove it"]);
    } else if (node.kind === "section") {
      // The files of a pod's containers are checked under their own names.
      isOwn = !(isPod && /^X-Pod(?:-Container)?:/.test(node.name));
      if (!isOwn || Object.hasOwn(ALLOWED_KEYS, node.name)) continue;
      const hint = "only containers, pods and timers can run";
      refuse({ file, line, key: `[${node.name}]` }, ["this section is not allowed", hint]);
    } else if (node.kind === "assignment" && isOwn) {
      const place = { file, line, key: `${node.key}=`, value: node.value };
      const problem = checkLine(project, node, (reference) =>
        references.push({ reference, place }),
      );
      if (problem !== undefined) refuse(place, problem);
    }
  }
}

class InvalidLine extends Error {}

function checkLine(
  project: string,
  { section, key, value }: AssignmentNode,
  refer: (reference: Reference) => void,
): Problem | undefined {
  // It would bring back a default, such as the shared network.
  if (value === "") return ["a setting cannot be reset", "remove it and the lines that it resets"];
  // A variable such as HOME stands for a specifier, which the rules would not see.
  if (key !== "Label" && value.includes("$")) {
    const alone = parseUnitFile(`[${section}]\n${key}=${value}\n`);
    const isExpanded = expandKeyVariables(alone).text !== alone.text;
    if (isExpanded) return ["variables are not allowed in this key", "write the value itself"];
  }
  let loaded: UnitModel | undefined;
  const model = (): UnitModel => {
    const head = section === "Pod" ? "[Pod]" : "[Container]\nImage=none";
    const text = `${head}\n[${section}]\n${key}=${value}\n`;
    loaded ??= loadUnit("line-pod.service", parseUnitFile(text)).unit;
    if (loaded === undefined) throw new InvalidLine();
    return loaded;
  };
  try {
    return ruleOf(section, key)({ value, project, model, refer });
  } catch (error) {
    if (!(error instanceof InvalidLine)) throw error;
    return ["its value is not valid", "flotilla units lint shows why"];
  }
}
