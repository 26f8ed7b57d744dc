import type { ValueProblem } from "../keys/value-type.js";
import { readFleetSection } from "../model/fleet-section.js";
import type { Settings } from "../model/settings.js";
import { checkMembership } from "../pod/membership.js";
import type { ContainerSettings } from "../quadlet/types.js";
import type { AssignmentNode, UnitFile } from "../syntax/tree.js";
import type { UnitName } from "../types.js";
import { parseBoolean } from "../values/scalars.js";
import { checkComposeKeys } from "./compose-keys.js";
import { checkIgnored } from "./ignored-keys.js";
import { isNetworkMode, namesPort } from "./network.js";
import { dependsOnInstance } from "./read.js";
import { type Checks, hostOnlyHint, type Refusal, SUPPORTED, unsupportedHint } from "./support.js";
import { effectiveLines } from "./translate/index.js";
import { translateArguments } from "./translate/podman-args.js";
import { checkVariables } from "./translate/variables.js";
import { keptUser } from "./user-namespace.js";
import { readVolumes } from "./volumes.js";

const FILE_REFERENCES = new Map([
  ["Network", /^([^:]+)\.network(?=:|$)/],
  ["Volume", /^([\w%-][^:/]*)\.volume(?=:)/],
  ["Mount", /(?<=(?:^|,)(?:source|src)=)([^,/]+)\.volume(?=,|$)/],
]);

/** Warnings that mean that a value was dropped. */
const DROPPED = /^(?:bad-value|unknown-specifier|bad-specifier)$/;

/** Reports everything in a container unit that cannot be honoured. No setting is silently dropped. */
export function checkContainer(
  settings: Settings,
  name: UnitName,
  files: readonly UnitFile[],
): void {
  for (const file of files) {
    for (const line of file.assignments) {
      if (line.isEmpty) continue;
      const problem =
        line.section === "Container" ? checkLine(settings, name, line) : checkServiceLine(line);
      if (problem) settings.reportProblemAt({ severity: "error", ...problem }, file, line);
    }
  }
  checkArguments(settings, files);
  refuseDroppedValues(settings, name, files);
  const all = settings.all();
  const own: ContainerSettings = all["Container"] ?? {};
  checkImage(settings, own, dependsOnInstance(name, files, "Image"));
  checkCombinations(settings, own);
  checkKeptUser(settings, own);
  checkRepeatedExec(settings, files);
  checkMembership(settings, own, files);
  checkVolumes(settings, own);
  checkComposeKeys(settings, files);
  checkService(settings, all["Service"] ?? {});
  checkNetwork(settings, own, files);
}

/** The keys that a section supports, and the advice for the others. */
export interface SectionSupport {
  readonly supported: Checks;
  readonly hintOf: (key: string) => string;
}

/** Checks one line of [Container] or [Pod]. */
export function checkLine(
  settings: Settings,
  name: UnitName,
  line: AssignmentNode,
  { supported, hintOf }: SectionSupport = { supported: SUPPORTED, hintOf: unsupportedHint },
): ValueProblem | undefined {
  const { key, value } = line;
  // The key table and `checkArguments` report these.
  if (!settings.knows(line) || key === "PodmanArgs") return undefined;
  const ignored = checkIgnored(line) ?? checkServiceName(name, line);
  if (ignored !== undefined) return ignored;
  const check = supported[key as keyof ContainerSettings] as
    | ((value: unknown) => Refusal | undefined)
    | undefined;
  if (check === undefined) {
    const message = `${key}= is not supported.`;
    return { code: "unsupported-key", message, hint: hintOf(key) };
  }
  if (name.isTemplate && /%[iIf]/.test(value)) return undefined;
  const read = settings.valueAt(line);
  const refusal = checkVariables(line) ?? (read === undefined ? undefined : check(read));
  if (refusal === undefined) return unreadFile(line);
  return {
    code: "unsupported-value",
    message: `${key}=${value}: ${refusal[0]}.`,
    hint: refusal[1],
  };
}

/** Reports the options of PodmanArgs= that no key stands for. */
export function checkArguments(
  settings: Settings,
  files: readonly UnitFile[],
  section = "Container",
): void {
  const effective = new Set(effectiveLines(files, section, "PodmanArgs"));
  for (const file of files) {
    for (const line of file.assignments.filter((one) => effective.has(one))) {
      for (const problem of translateArguments(line).problems) {
        settings.reportProblemAt(problem, file, line);
      }
    }
  }
}

/** The caller has named the unit already. */
function checkServiceName(
  name: UnitName,
  { key, value }: AssignmentNode,
): ValueProblem | undefined {
  if (key !== "ServiceName" || value.replace(/@$/, "") === name.prefix) return undefined;
  return {
    code: "ignored-key",
    severity: "warning",
    message: `ServiceName=${value} is ignored: the unit is ${name.name}.`,
    hint: "Start the file's folder, or rename the file.",
  };
}

/** Stored units may rely on the joined command, so it stays. */
function checkRepeatedExec(settings: Settings, files: readonly UnitFile[]): void {
  if (effectiveLines(files, "Container", "Exec").length < 2) return;
  const message = "This Exec= is appended to the earlier one, whereas Podman would replace that.";
  const hint = "Put an empty Exec= before it, or write one line.";
  settings.reportProblem({ code: "conflicting-settings", message, hint }, ["Container.Exec"]);
}

/** The author of a file for rootless Podman expects their own user. */
function checkKeptUser(settings: Settings, { UserNS, User }: ContainerSettings): void {
  if (!UserNS?.startsWith("keep-id") || User || keptUser(UserNS)) return;
  const message =
    "keep-id has no user to keep: the container runs as its image's user, or as root.";
  const hint = "Name the owner of its files, as in UserNS=keep-id:uid=1000,gid=1000.";
  settings.reportProblem({ code: "no-kept-user", message, hint }, ["Container.UserNS"]);
}

/** Quadlet would take the settings of a network or a volume from the file that the value names. */
function unreadFile({ key, value }: AssignmentNode): ValueProblem | undefined {
  const [file, name] = FILE_REFERENCES.get(key)?.exec(value) ?? [];
  if (file === undefined) return undefined;
  const example = key === "Network" ? `, as in Network=${name}:internal=true` : "";
  return {
    code: "unread-file",
    severity: "warning",
    message: `${file} is not read, so its settings do not apply.`,
    hint: `Start the whole folder, or write ${name} and give any settings in this unit${example}.`,
  };
}

function checkServiceLine({ section, key, value }: AssignmentNode): ValueProblem | undefined {
  if (section === "Service" && key.startsWith("Exec") && /^\S*\bpodman\s/.test(value)) {
    const message = `${key}= runs Podman, which does not see the cluster's containers.`;
    const hint = key === "ExecReload" ? "Use ReloadCmd= or ReloadSignal=." : "Remove it.";
    return { code: "runs-podman", severity: "warning", message, hint };
  }
  const hint = section === "Service" ? hostOnlyHint(key) : undefined;
  if (hint === undefined || (parseBoolean(value) === false && value !== "0")) return undefined;
  const message = `${key}= in [Service] does not apply to a container.`;
  return { code: "unsupported-key", message, hint };
}

/** systemd ignores a bad value. A container must not start without a mount or a limit. */
export function refuseDroppedValues(
  settings: Settings,
  name: UnitName,
  files: readonly UnitFile[],
  own = "Container",
): void {
  for (const [index, diagnostic] of settings.diagnostics.entries()) {
    if (!DROPPED.test(diagnostic.code)) continue;
    const { offset } = diagnostic.span.start;
    const isInContainer = files.some(
      ({ file, assignments }) =>
        (file || name.name) === diagnostic.file &&
        assignments.some(
          ({ section, start, end }) => section === own && start <= offset && offset < end,
        ),
    );
    if (isInContainer) settings.diagnostics[index] = { ...diagnostic, severity: "error" };
  }
}

function refuse(settings: Settings, at: string, code: string, message: string, hint: string): void {
  settings.reportProblem({ code, severity: "error", message, hint }, [at]);
}

function checkImage(settings: Settings, own: ContainerSettings, imageIsOpen: boolean): void {
  if (!own.Image && !own.Rootfs && !imageIsOpen && !settings.isBroken("Container", "Image")) {
    const hint = "Add Image=, as in Image=docker.io/library/nginx:1.27.";
    refuse(settings, "Container.Image", "missing-setting", "[Container] has no Image=.", hint);
  }
}

/** Reports keys of [Container] or [Pod] that exclude each other. */
export function checkCombinations(
  settings: Settings,
  own: ContainerSettings,
  section = "Container",
): void {
  const conflict = (key: string, message: string, hint: string): void =>
    refuse(settings, `${section}.${key}`, "conflicting-settings", message, hint);
  if (own.Group && !own.User) {
    conflict("Group", "Group= needs a User=.", "Add User=, even if it is the image's own.");
  }
  if (own.Group && own.User?.includes(":")) {
    conflict("Group", "User= already includes a group.", "Keep one of the two.");
  }
  if (own.ReloadCmd && own.ReloadSignal) {
    conflict("ReloadSignal", "ReloadCmd= excludes ReloadSignal=.", "Keep one of the two.");
  }
  if (own.IP && own.Network?.length !== 1) {
    conflict("IP", "IP= needs exactly one Network=.", "Write Network=NAME:ip=ADDRESS.");
  }
  const mode = own.Network?.find(isNetworkMode);
  if (mode !== undefined && new Set(own.Network).size > 1) {
    conflict("Network", `Network=${mode} excludes every other Network=.`, "Keep one of them.");
  }
  for (const key of mode === undefined ? [] : ["PublishPort", "NetworkAlias", "NetworkLink"]) {
    if (!(own as Readonly<Record<string, readonly unknown[] | undefined>>)[key]?.length) continue;
    conflict(key, `${key}= cannot be used with Network=${mode}.`, "Remove one of the two.");
  }
  if (mode === "none" && own.AddHost?.some(({ ip }) => ip === "host-gateway")) {
    conflict("AddHost", "host-gateway cannot be used with Network=none.", "Remove one of the two.");
  }
  const sysctl = Object.keys(own.Sysctl ?? {}).find((key) => key.startsWith("net."));
  if (sysctl !== undefined && own.Network?.includes("host")) {
    conflict("Sysctl", `${sysctl} cannot be set with Network=host.`, "Set it on the host.");
  }
}

/** A named volume exists on one machine. */
function checkVolumes(settings: Settings, own: ContainerSettings): void {
  const isNamed = readVolumes(own, () => ({ destination: "", readOnly: false })).some(
    ({ name }) => name,
  );
  if (!isNamed || !readFleetSection(settings).global) return;
  const message = "A unit with Global=yes cannot use a named volume, which is on one machine.";
  const hint = "Use an anonymous volume, as in Volume=/data: each machine then has its own.";
  refuse(settings, "X-Fleet.Global", "conflicting-settings", message, hint);
}

function checkService(settings: Settings, service: Readonly<Record<string, unknown>>): void {
  const { Type: type = "exec", KillMode: killMode = "mixed" } = service;
  if (!/^(?:simple|exec|notify|oneshot)$/.test(String(type))) {
    const message = `Type=${type} is not supported for a container.`;
    refuse(settings, "Service.Type", "unsupported-value", message, "Remove it, or use oneshot.");
  }
  if (killMode !== "mixed" && killMode !== "control-group") {
    const message = `KillMode=${killMode} would leave the container running.`;
    refuse(settings, "Service.KillMode", "unsupported-value", message, "Remove it.");
  }
}

/** The host connects to the ports of probes, service records and ingress routes. */
export function checkNetwork(
  settings: Settings,
  { Network }: ContainerSettings,
  files: readonly UnitFile[],
  section = "Container",
): void {
  if (!Network?.includes("none")) return;
  const hint = `Remove Network=none from [${section}].`;
  for (const file of files) {
    for (const line of file.assignments.filter((one) => !one.isEmpty && namesPort(one))) {
      const message = `${line.key}= names a port that cannot be reached: the ${section.toLowerCase()} has no network.`;
      settings.reportProblemAt(
        { code: "no-network", severity: "error", message, hint },
        file,
        line,
      );
    }
  }
}
