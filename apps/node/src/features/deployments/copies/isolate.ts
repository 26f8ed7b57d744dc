import { splitPins, withPins } from "@flotilla/client/internal";
import {
  type AssignmentNode,
  loadUnit,
  parseUnitFile,
  type UnitFile,
  type UnitModel,
} from "@flotilla/units";
import { attachmentOf, containerHostName } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { type CopyRules, EDITS, type Line, type Note } from "./line-edits.js";

/** The only time of a copy's timers. A timer needs one, and this one has passed. */
const NEVER = "2000-01-01 00:00:00 UTC";

const HOST_NAME_MAX = 63;

/**
 * Returns a unit file that cannot act as the copy's source. A file that it has returned comes back
 * unchanged. Throws NodeError `not-allowed` if the unit cannot be made harmless.
 */
export function isolate(
  unit: string,
  content: string,
  rules: CopyRules,
  note: (...note: Note) => void = () => undefined,
): string {
  const refuse = (cause: string, hint: string): never => {
    const message = `cannot run ${unit} in a copy of ${rules.from}: ${cause}`;
    throw new NodeError("not-allowed", message, { hint });
  };

  const { source, pins } = splitPins(content);
  const file = parseUnitFile(source);
  const parts = file.nodes.map((node) => {
    const text = source.slice(node.start, node.end);
    if (node.kind === "section" && node.name === "Timer") {
      note("omit", `schedule ${unit}`, "a copy has none; flotilla compose run starts the job");
      return `[Timer]\nOnCalendar=${NEVER}\n`;
    }
    if (node.kind !== "assignment") return text;

    // The sections of a pod's containers have a prefix.
    const section = node.section.replace(/^X-Pod:/, "");
    const [, edit] = EDITS.find(([keys]) => keys.test(`${section}.${node.key}`)) ?? [];
    if (edit === undefined || node.isEmpty) return text;
    const model = (): UnitModel =>
      lineModel(section, node) ??
      refuse(`${node.key}= is not valid`, "flotilla units lint shows why");
    const value = edit({ value: node.value, rules, model, note, refuse });
    if (value === node.value) return text;
    return value === undefined ? "" : `${node.key}=${value}\n`;
  });

  const result = withOwnNetwork(unit, parseUnitFile(parts.join("")), rules, refuse);
  return withPins(withHostName(unit, result, rules), pins);
}

/**
 * Adds the copy's default network to a file without `Network=`, which would join the one that all
 * projects share.
 */
function withOwnNetwork(
  unit: string,
  file: UnitFile,
  rules: CopyRules,
  refuse: Line["refuse"],
): string {
  const model = loadUnit(unit, file).unit;
  // An invalid file is refused later, with its diagnostics.
  if (model === undefined || model.timer) return file.text;
  const attachment = attachmentOf(model) ?? refuse("it is not a container", "use a container");
  if (attachment.network !== "default" || model.container?.pod) return file.text;
  const value = rules.networkFor("default") + (rules.allowEgress ? "" : ":internal=true");
  return `${file.text.trimEnd()}\n\n[${model.pod ? "Pod" : "Container"}]\nNetwork=${value}\n`;
}

/**
 * Gives a container without a name of its own the host name that it has in the source. Programs
 * such as RabbitMQ file their data under it.
 */
function withHostName(unit: string, text: string, { project, origin }: CopyRules): string {
  const file = parseUnitFile(text);
  const model = loadUnit(unit, file).unit;
  const isService = file.values("X-Compose", "Project").includes(project);
  if (model === undefined || !isService || !attachmentOf(model) || model.container?.pod)
    return text;
  const section = model.pod ? "Pod" : "Container";
  const keys = ["HostName", "ContainerName", "PodName"];
  if (keys.some((key) => file.values(section, key).length > 0)) return text;

  const prefix = origin + model.name.prefix.slice(project.length);
  const name = containerHostName(model.name, {
    name: model.pod ? prefix.replace(/-pod$/, "") : prefix,
  });
  // The default is cut off at this length, with the replica's number.
  const number = unit.includes("@") && name.length <= HOST_NAME_MAX - 2 ? "-%i" : "";
  return `${text.trimEnd()}\n\n[${section}]\nHostName=${name}${number}\n`;
}

/** Parses one assignment, by loading a minimal unit that has it. */
function lineModel(section: string, { key, value }: AssignmentNode): UnitModel | undefined {
  const head = section === "Pod" ? "[Pod]" : "[Container]\nImage=none";
  const text = `${head}\n[${section}]\n${key}=${value}\n`;
  return loadUnit("line-pod.service", parseUnitFile(text)).unit;
}
