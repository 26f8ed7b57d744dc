import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { checkContainer } from "../container/checks.js";
import { isContainer, isPod } from "../container/detect.js";
import { serviceNameOf } from "../container/names.js";
import { readContainer } from "../container/read.js";
import { containerTable } from "../container/table.js";
import { translateKeys } from "../container/translate/index.js";
import { UnitsError } from "../errors.js";
import { LOAD_OPTIONS } from "../known-options.js";
import { canBeTemplate, parseUnitName } from "../names/unit-name.js";
import { checkPod, checkPodUser } from "../pod/checks.js";
import { loadPodContainers } from "../pod/containers.js";
import { boundToPod } from "../pod/membership.js";
import { readPod } from "../pod/read.js";
import type { PodContainer } from "../pod/types.js";
import type { UnitFile } from "../syntax/tree.js";
import type {
  Diagnostic,
  FleetSection,
  LoadResult,
  MachineSpecifiers,
  UnitModel,
  UnitName,
} from "../types.js";
import { checkAutoscale } from "./autoscale.js";
import { checkFleetSection, readFleetSection, readFlotillaSection } from "./fleet-section.js";
import type { MachineSize } from "./resource-sections.js";
import { checkContainerService } from "./service-checks.js";
import { Settings, type SettingsBySection } from "./settings.js";
import { checkTypeSection, readTypeSection } from "./type-section.js";
import { readInstallSection, readUnitSection } from "./unit-section.js";

/** Machine properties and drop-ins for loading a unit. */
export interface LoadOptions {
  /**
   * Machine specifier values by letter: `{ H: "host1", m: "…" }`. If given, missing ones cause
   * warnings. If absent, machine specifiers are left unexpanded.
   */
  readonly specifiers?: MachineSpecifiers;
  /** The totals that memory and task percentages refer to. */
  readonly machine?: MachineSize;
  /** Drop-ins to apply, in order. */
  readonly dropIns?: readonly UnitFile[];
}

/**
 * Returns a unit's typed model and diagnostics. Never throws. Lines that systemd ignores are
 * warnings. Anything that makes systemd (or fleet, in [X-Fleet]) refuse the unit is an error, and
 * then there is no model.
 *
 * `name` determines the type and the specifiers: loading the file `web@.service` as `web@1.service`
 * gives that instance. For a template, values with `%i`, `%I` or `%f` are read with an empty
 * instance and produce no diagnostics.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Service]\nExecStart=/usr/bin/web --port 808%i\n");
 * const { unit, diagnostics } = loadUnit("web@1.service", file);
 * unit?.service?.execStart[0]?.argv; // ["/usr/bin/web", "--port", "8081"]
 * ```
 */
export function loadUnit(name: string, file: UnitFile, options: LoadOptions = {}): LoadResult {
  warnOfUnknownOptions("loadUnit", options, LOAD_OPTIONS);
  const checked = check(name, file, options);
  if (checked.settings === undefined) return { diagnostics: checked.diagnostics };
  const { parsed, settings, diagnostics } = checked;
  if (diagnostics.some((one) => one.severity === "error")) return { diagnostics };
  const unit: UnitModel = {
    name: parsed,
    unit: readUnitSection(settings, parsed),
    install: readInstallSection(settings),
    fleet: withServiceNames(readFleetSection(settings)),
    flotilla: readFlotillaSection(settings),
    ...readTypeSection(settings, parsed, options.machine ?? {}),
  };
  const { containerFiles: files, containers } = checked;
  const { service } = unit;
  if (files === undefined || service === undefined) return { unit, diagnostics };
  const sections = containers
    ? readPod(settings, parsed, files, { service, containers })
    : readContainer(settings, parsed, files, service);
  return { unit: boundToPod({ ...unit, ...sections }), diagnostics };
}

/** Converts Quadlet file names in placement rules to their service names. */
function withServiceNames(fleet: FleetSection): FleetSection {
  const { machineOf, conflicts, replaces } = fleet;
  return {
    ...fleet,
    machineOf: machineOf.map(serviceNameOf),
    conflicts: conflicts.map(serviceNameOf),
    ...(replaces !== undefined && { replaces: serviceNameOf(replaces) }),
  };
}

/**
 * Returns the diagnostics of {@link loadUnit} without building the model, which is several times
 * faster. Never throws.
 *
 * @example
 * ```ts
 * const found = checkUnit("web.service", parseUnitFile("[Service]\nExecStart=web\nNice=high\n"));
 * found.map(({ code, span }) => `${span.start.line} ${code}`); // ["3 bad-value"]
 * ```
 */
export function checkUnit(
  name: string,
  file: UnitFile,
  options: LoadOptions = {},
): readonly Diagnostic[] {
  warnOfUnknownOptions("checkUnit", options, LOAD_OPTIONS);
  return check(name, file, options).diagnostics;
}

/**
 * Checks the lines of a drop-in, which need not form a complete unit. `name` is its unit's name:
 * `web.service` for `web.service.d/10-more.conf`. Never throws.
 *
 * @example
 * ```ts
 * checkDropIn("web.service", parseUnitFile("[Service]\nNice=high\n")).length; // 1
 * ```
 */
export function checkDropIn(name: string, file: UnitFile): readonly Diagnostic[] {
  const parsed = tryName(name, file);
  if (!("prefix" in parsed)) return [parsed, ...file.diagnostics];
  return new Settings([file], parsed, undefined).sorted();
}

/**
 * Returns every setting of a unit, parsed by its key's type. This includes settings that the model
 * omits, such as sandboxing and socket commands. Old spellings appear under the current name.
 * Timer, path and socket triggers are in `Triggers`, `Watches` and `Listeners`. Invalid values are
 * omitted.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Socket]\nListenStream=80\nNice=5\n");
 * readSettings("a.socket", file)["Socket"]?.["Nice"]; // 5
 * ```
 */
export function readSettings(
  name: string,
  file: UnitFile,
  options: LoadOptions = {},
): SettingsBySection {
  warnOfUnknownOptions("readSettings", options, LOAD_OPTIONS);
  return check(name, file, options).settings?.all() ?? {};
}

type Checked =
  | { readonly settings?: undefined; readonly diagnostics: readonly Diagnostic[] }
  | {
      readonly settings: Settings;
      readonly parsed: UnitName;
      /** Present for a container or a pod. */
      readonly containerFiles?: readonly UnitFile[];
      /** Present for a pod. */
      readonly containers?: readonly PodContainer[];
      readonly diagnostics: readonly Diagnostic[];
    };

function check(name: string, file: UnitFile, options: LoadOptions): Checked {
  const parsed = tryName(name, file);
  if (!("prefix" in parsed)) return { diagnostics: [parsed, ...file.diagnostics] };
  const written = options.dropIns === undefined ? [file] : [file, ...options.dropIns];
  if (isContainer(parsed, written)) {
    const files = translateKeys(written, "Container");
    const settings = new Settings(files, parsed, options.specifiers, containerTable());
    checkFleetSection(settings);
    checkAutoscale(settings, parsed);
    checkContainerService(settings, options.machine ?? {});
    checkContainer(settings, parsed, files);
    return { settings, parsed, containerFiles: files, diagnostics: settings.sorted() };
  }
  if (isPod(parsed, written)) {
    const files = translateKeys(written, "Pod");
    const settings = new Settings(files, parsed, options.specifiers, containerTable("Pod"));
    checkFleetSection(settings);
    checkPod(settings, parsed, files);
    const load = (name: string, own: UnitFile): LoadResult =>
      loadUnit(name, own, { ...options, dropIns: [] });
    const { containers, diagnostics: theirs } = loadPodContainers(parsed, file, load);
    checkPodUser(settings, containers);
    const diagnostics = [...settings.sorted(), ...theirs];
    return { settings, parsed, containerFiles: files, containers, diagnostics };
  }
  const settings = new Settings(written, parsed, options.specifiers);
  checkFleetSection(settings);
  checkAutoscale(settings, parsed);
  checkTypeSection(settings, parsed, options.machine ?? {});
  return { settings, parsed, diagnostics: settings.sorted() };
}

function tryName(name: string, file: UnitFile): UnitName | Diagnostic {
  try {
    const parsed = parseUnitName(name);
    if (!parsed.isTemplate || canBeTemplate(parsed.type)) return parsed;
    const hint = "Only services, sockets, targets, timers and paths can be templates.";
    throw new UnitsError("invalid-name", `A ${parsed.type} cannot be a template.`, { hint });
  } catch (error) {
    if (!UnitsError.is(error)) throw error;
    const start = file.position(0);
    return {
      code: error.code,
      severity: "error",
      message: error.message,
      ...(error.hint === undefined ? {} : { hint: error.hint }),
      file: file.file === "" ? name : file.file,
      span: { start, end: start },
    };
  }
}
