import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { QUADLET_OPTIONS } from "../known-options.js";
import { Settings, type SettingsBySection } from "../model/settings.js";
import { tryParseUnitName } from "../names/unit-name.js";
import type { UnitFile } from "../syntax/tree.js";
import type { Diagnostic } from "../types.js";
import { checkSettings, type SettingsProblem } from "./checks.js";
import { QUADLET_KINDS, type QuadletKind } from "./kinds.js";
import { references } from "./references.js";
import type { QuadletSections, QuadletType } from "./types.js";

/** The file name extensions of quadlet: `container`, `pod`, `volume`, … */
export const QUADLET_TYPES: readonly string[] = [...QUADLET_KINDS.keys()];

/** A parsed Quadlet file. `type` determines the type of `settings`. */
export type QuadletModel = {
  [Type in QuadletType]: {
    readonly type: Type;
    /** The name of the service that Quadlet generates. */
    readonly service: string;
    /** The file's own section, by the names of its keys. */
    readonly settings: QuadletSections[Type];
    /** [Unit], [Service] and [Install], which go into the service. */
    readonly others: SettingsBySection;
  };
}[QuadletType];

/** Options for loading a Quadlet file. */
export interface QuadletOptions {
  /**
   * Checks whether another Quadlet file exists. If given, references to missing files are reported.
   */
  readonly exists?: (name: string) => boolean;
  /** Drop-ins to apply, in order. */
  readonly dropIns?: readonly UnitFile[];
}

/** A Quadlet file's diagnostics, and its model if Podman would accept it. */
export interface QuadletResult {
  /** Undefined when podman would refuse the file. */
  readonly quadlet?: QuadletModel;
  readonly diagnostics: readonly Diagnostic[];
}

/**
 * True for the names that quadlet reads: `web.container`, `db@.volume`.
 *
 * @example
 * ```ts
 * isQuadletName("web.container"); // true
 * ```
 */
export function isQuadletName(name: string): boolean {
  return kindOf(name) !== undefined;
}

/**
 * Returns the typed model and all diagnostics of a Quadlet file (podman-systemd.unit(5), Podman 5
 * and 6). Problems that Podman would detect only when the service starts are warnings. Never
 * throws.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Container]\nImage=docker.io/library/nginx\nPublishPort=8080:80\n");
 * const { quadlet } = loadQuadlet("web.container", file);
 * quadlet?.settings.PublishPort?.[0]?.container.first; // 80
 * ```
 */
export function loadQuadlet(
  name: string,
  file: UnitFile,
  options: QuadletOptions = {},
): QuadletResult {
  warnOfUnknownOptions("loadQuadlet", options, QUADLET_OPTIONS);
  const { exists, dropIns = [] } = options;
  const kind = kindOf(name);
  const service = kind && tryParseUnitName(serviceOf(name, kind));
  if (kind === undefined || service === undefined) {
    return { diagnostics: [badName(name, file), ...file.diagnostics] };
  }
  const settings = new Settings([file, ...dropIns], service, undefined, kind.table, name);
  const { [kind.section]: own = {}, ...others } = settings.all();
  for (const one of checkSettings(kind.type, own, others["Service"] ?? {})) {
    reportProblem(one, kind, settings);
  }
  for (const { key, name: other } of exists === undefined ? [] : references(own)) {
    if (exists?.(other)) continue;
    const message = `${other} was not found in the same directory.`;
    const hint = "Add the file, or name an existing Podman resource.";
    reportProblem({ code: "missing-quadlet", keys: [key], message, hint }, kind, settings);
  }
  const diagnostics = settings.sorted();
  if (diagnostics.some(({ severity }) => severity === "error")) return { diagnostics };
  const { ServiceName } = own as { readonly ServiceName?: string };
  const quadlet = {
    type: kind.type,
    service: ServiceName ? `${ServiceName}.service` : service.name,
    settings: own,
    others,
  };
  return { quadlet: quadlet as QuadletModel, diagnostics };
}

/**
 * Returns the diagnostics of {@link loadQuadlet} without the model.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Container]\nImage=quay.io/a/b\nPul=never\n");
 * checkQuadlet("web.container", file)[0]?.replacement; // "Pull"
 * ```
 */
export function checkQuadlet(
  name: string,
  file: UnitFile,
  options: QuadletOptions = {},
): readonly Diagnostic[] {
  warnOfUnknownOptions("checkQuadlet", options, QUADLET_OPTIONS);
  return loadQuadlet(name, file, options).diagnostics;
}

/**
 * Checks the lines of a Quadlet drop-in, which need not form a complete file. `name` is its Quadlet
 * file's name: `web.container` for `web.container.d/10-more.conf`. Never throws.
 *
 * @example
 * ```ts
 * const more = parseUnitFile("[Container]\nPull=never\n");
 * checkQuadletDropIn("web.container", more).length; // 0
 * ```
 */
export function checkQuadletDropIn(name: string, file: UnitFile): readonly Diagnostic[] {
  const kind = kindOf(name);
  const service = kind && tryParseUnitName(serviceOf(name, kind));
  if (kind === undefined || service === undefined)
    return [badName(name, file), ...file.diagnostics];
  return new Settings([file], service, undefined, kind.table, name).sorted();
}

function kindOf(name: string): QuadletKind | undefined {
  return QUADLET_KINDS.get(name.slice(name.lastIndexOf(".") + 1));
}

/**
 * Returns the generated service's name: web-pod.service for `web.pod`, web-pod@.service for
 * `web@.pod`.
 */
function serviceOf(name: string, { suffix }: QuadletKind): string {
  const stem = name.slice(0, name.lastIndexOf("."));
  const at = stem.indexOf("@");
  const [prefix, instance] = at === -1 ? [stem, ""] : [stem.slice(0, at), stem.slice(at)];
  return `${prefix}${suffix}${instance}.service`;
}

function badName(name: string, file: UnitFile): Diagnostic {
  const start = file.position(0);
  return {
    code: "invalid-name",
    severity: "error",
    message: `${JSON.stringify(name)} is not the name of a quadlet file.`,
    hint: `The name must end in .${QUADLET_TYPES.join(", .")}.`,
    file: file.file === "" ? name : file.file,
    span: { start, end: start },
  };
}

function reportProblem(
  problem: SettingsProblem,
  { section }: QuadletKind,
  settings: Settings,
): void {
  const { keys, message, hint, code = "conflicting-settings", isWarning } = problem;
  const severity = isWarning ? "warning" : "error";
  const places = keys.map((key) => (key.includes(".") ? key : `${section}.${key}`));
  settings.reportProblem({ code, severity, message, hint }, places);
}
