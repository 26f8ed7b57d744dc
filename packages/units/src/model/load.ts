import { checkContainer } from "../container/checks.js";
import { isContainer } from "../container/detect.js";
import { serviceNameOf } from "../container/names.js";
import { readContainer } from "../container/read.js";
import { containerTable } from "../container/table.js";
import { UnitsError } from "../errors.js";
import { canBeTemplate, parseUnitName } from "../names/unit-name.js";
import type { UnitFile } from "../syntax/tree.js";
import type {
  Diagnostic,
  FleetSection,
  LoadResult,
  MachineSpecifiers,
  UnitModel,
  UnitName,
} from "../types.js";
import { checkFleetSection, readFleetSection, readFlotillaSection } from "./fleet-section.js";
import type { MachineSize } from "./resource-sections.js";
import { checkContainerService } from "./service-checks.js";
import { Settings, type SettingsBySection } from "./settings.js";
import { checkTypeSection, readTypeSection } from "./type-section.js";
import { readInstallSection, readUnitSection } from "./unit-section.js";

/** What is known of the machine, and the drop-ins that are laid over. */
export interface LoadOptions {
  /**
   * Values of the machine's specifiers by letter (`{ H: "host1", m: "…" }`). With it, those that are
   * missing are warned of; without it they stay as they are.
   */
  readonly specifiers?: MachineSpecifiers;
  /** What percentages of memory and tasks are taken from. */
  readonly machine?: MachineSize;
  /** Files that are laid over the unit's own, in their order: its drop-ins. */
  readonly dropIns?: readonly UnitFile[];
}

/**
 * The typed model of a unit, with everything that is wrong or doubtful in it. What systemd warns of
 * and ignores is a warning; what makes systemd (or fleet, in [X-Fleet]) refuse the unit is an error,
 * and then there is no model. Never throws.
 *
 * `name` decides on the type and the specifiers: the file `web@.service` loaded as `web@1.service` is
 * that instance. Loaded as a template, values that hold `%i`, `%I` or `%f` are read with an empty
 * instance, and what seems wrong with them is not told.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[Service]\nExecStart=/usr/bin/web --port 808%i\n");
 * const { unit, diagnostics } = loadUnit("web@1.service", file);
 * unit?.service?.execStart[0]?.argv; // ["/usr/bin/web", "--port", "8081"]
 * ```
 */
export function loadUnit(name: string, file: UnitFile, options: LoadOptions = {}): LoadResult {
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
  const { containerFiles } = checked;
  if (containerFiles === undefined || unit.service === undefined) return { unit, diagnostics };
  const sections = readContainer(settings, parsed, containerFiles, unit.service);
  return { unit: { ...unit, ...sections }, diagnostics };
}

/** Placement may name a container unit by its file. */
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
 * What {@link loadUnit} has to say of a unit, without its model: for checking many files, several times
 * as fast. Never throws.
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
  return check(name, file, options).diagnostics;
}

/**
 * What is wrong with the lines of a drop-in, which need not make a whole unit. `name` is the unit's that
 * it belongs to: `web.service` for `web.service.d/10-more.conf`. Never throws.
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
 * What a unit sets, each value as the type of its key reads it: also what the typed model leaves out,
 * as the sandbox of a service or the commands of a socket. Older spellings count under the new name;
 * what a timer, path or socket waits for is in `Triggers`, `Watches` and `Listeners`. Wrong values do
 * not count.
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
  return check(name, file, options).settings?.all() ?? {};
}

type Checked =
  | { readonly settings?: undefined; readonly diagnostics: readonly Diagnostic[] }
  | {
      readonly settings: Settings;
      readonly parsed: UnitName;
      /** Present for a container unit. */
      readonly containerFiles?: readonly UnitFile[];
      readonly diagnostics: readonly Diagnostic[];
    };

function check(name: string, file: UnitFile, options: LoadOptions): Checked {
  const parsed = tryName(name, file);
  if (!("prefix" in parsed)) return { diagnostics: [parsed, ...file.diagnostics] };
  const files = options.dropIns === undefined ? [file] : [file, ...options.dropIns];
  if (isContainer(parsed, files)) {
    const settings = new Settings(files, parsed, options.specifiers, containerTable());
    checkFleetSection(settings);
    checkContainerService(settings, options.machine ?? {});
    checkContainer(settings, parsed, files);
    return { settings, parsed, containerFiles: files, diagnostics: settings.sorted() };
  }
  const settings = new Settings(files, parsed, options.specifiers);
  checkFleetSection(settings);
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
