import { loadsWithoutExecStart } from "../model/service-checks.js";
import { Settings } from "../model/settings.js";
import type { UnitFile } from "../syntax/tree.js";
import type { Diagnostic, Span, UnitName } from "../types.js";

/**
 * Whether a unit runs a container image: it is a service with a [Container] section that
 * systemd would refuse for having nothing to run. A supervisor that does not know [Container]
 * therefore refuses every container unit, and never runs a part of one on the host.
 */
export function isContainer(name: UnitName, files: readonly UnitFile[]): boolean {
  return name.type === "service" && files.some(containerHeader) && runsNothing(name, files);
}

/** As {@link isContainer}, for a [Pod] section. */
export function isPod(name: UnitName, files: readonly UnitFile[]): boolean {
  return name.type === "service" && files.some(podHeader) && runsNothing(name, files);
}

function runsNothing(name: UnitName, files: readonly UnitFile[]): boolean {
  if (files.some((file) => assignment(file, "Service", "ExecStart"))) return false;
  // Reading all settings takes a third of a unit's load time, and only these can change the result.
  const matters = ({ key }: { key: string }): boolean =>
    key === "ExecStop" || key === "SuccessAction";
  if (!files.some(({ assignments }) => assignments.some(matters))) return true;
  return !loadsWithoutExecStart(new Settings(files, name, undefined));
}

/**
 * Returns errors for a file that looks like a container unit but would run on the host. `loadUnit`
 * only warns of these, as systemd does, so check them when a new file is submitted.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Service]\nImage=nginx\nExecStart=/usr/sbin/nginx\n");
 * checkContainerIntent(parseUnitName("web.service"), file)[0]?.code; // "not-a-container"
 * ```
 */
export function checkContainerIntent(name: UnitName, file: UnitFile): readonly Diagnostic[] {
  const error = (span: Span, message: string, hint: string): readonly Diagnostic[] => [
    { code: "not-a-container", severity: "error", message, hint, file: file.file, span },
  ];
  const image = assignment(file, "Service", "Image");
  if (image) {
    const hint = "Put Image= in a [Container] section, and write the command there as Exec=.";
    return error(image.keySpan, "Image= has no effect in [Service].", hint);
  }
  const pod = podHeader(file);
  if (pod !== undefined && !isPod(name, [file])) {
    const hint = "Put it in a .pod file without ExecStart= or SuccessAction=.";
    return error(pod.span, "[Pod] cannot be used in a unit that runs on the host.", hint);
  }
  const header = containerHeader(file);
  if (header === undefined || isContainer(name, [file])) return [];
  if (name.type !== "service") {
    const hint = "Move it to a .container file.";
    return error(header.span, `A ${name.type} unit cannot have a [Container] section.`, hint);
  }
  const start = assignment(file, "Service", "ExecStart");
  if (start) {
    const hint = "Write the container's command as Exec= in [Container].";
    return error(start.keySpan, "ExecStart= cannot be used with [Container].", hint);
  }
  const action = assignment(file, "Unit", "SuccessAction");
  if (action && action.value !== "none") {
    const message = "SuccessAction= cannot be used with [Container].";
    return error(action.keySpan, message, "Start another unit with OnSuccess=.");
  }
  return error(
    assignment(file, "Service", "ExecStop")?.keySpan ?? header.span,
    "ExecStop= cannot be used with [Container] and RemainAfterExit=yes.",
    "Use ExecStopPost=.",
  );
}

const containerHeader = (file: UnitFile): Header => headerOf(file, "Container");
const podHeader = (file: UnitFile): Header => headerOf(file, "Pod");

type Header = { readonly span: Span } | undefined;

function headerOf(file: UnitFile, name: string): Header {
  for (const node of file.nodes) {
    if (node.kind === "section" && node.name === name) return node;
  }
  return undefined;
}

function assignment(
  file: UnitFile,
  section: string,
  key: string,
): UnitFile["assignments"][number] | undefined {
  return file.assignments.find((one) => one.section === section && one.key === key && !one.isEmpty);
}
