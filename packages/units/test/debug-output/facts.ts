import {
  type ExecCommand,
  findKey,
  formatTimeSpan,
  parseUnitFile,
  readSettings,
  splitWords,
  type UnitModel,
} from "../../src/index.js";
import type { Dump } from "./dump.js";
import { type Lines, roundSpan, yesNo } from "./form.js";
import { formOf } from "./forms.js";
import { UNPRINTED } from "./unprinted.js";

/** A setting that this package and systemd read differently from the same file. */
export interface FactDifference {
  /** systemd's name for it. */
  readonly what: string;
  readonly ours: string;
  readonly theirs: string;
}

/** Compares a unit as this package read it with systemd's debug output. */
export function differingFacts(
  name: string,
  text: string,
  model: UnitModel,
  dump: Dump,
): readonly FactDifference[] {
  const settings = readSettings(name, parseUnitFile(text));
  const found: FactDifference[] = [];
  const compare = (what: string, mine: readonly string[], yours: readonly string[]): void => {
    const [ours, theirs] = [mine, yours].map((lines) => JSON.stringify(ordered(what, lines)));
    if (ours !== theirs) found.push({ what, ours: ours!, theirs: theirs! });
  };
  for (const [key, lines] of Object.entries({
    ...printedModel(model),
    ...printedSettings(settings["Unit"] ?? {}, "Unit"),
    ...printedSettings(ofType(settings, model), sectionOf(model)),
  })) {
    compare(key, lines, dump.get(key) ?? []);
  }
  for (const [key, commands] of Object.entries(ofType(settings, model))) {
    if (!/^Exec(?!.*Path)/.test(key)) continue;
    const theirs = (dump.get(key) ?? []).map((line) => JSON.stringify(unquote(line)));
    compare(
      key,
      (commands as readonly ExecCommand[]).map(({ argv }) => JSON.stringify(argv)),
      theirs,
    );
  }
  for (const key of DEPENDENCIES) {
    const mine = new Set((settings["Unit"]?.[key] as readonly string[] | undefined) ?? []);
    // Ignore self-dependencies.
    mine.delete(name);
    compare(key, [...mine], dependenciesIn(dump, key, mine, model));
  }
  return found;
}

type Section = Readonly<Record<string, unknown>>;

function sectionOf({ name: { type } }: UnitModel): string {
  return type.charAt(0).toUpperCase() + type.slice(1);
}

/** The section of the unit's type, including implied settings. */
function ofType(settings: Readonly<Record<string, Section>>, model: UnitModel): Section {
  const own = settings[sectionOf(model)] ?? {};
  const home = own["ProtectHome"] ?? "no";
  return {
    ...own,
    ...(own["PrivateDevices"] === true && (own["DevicePolicy"] ?? "auto") === "auto"
      ? { DevicePolicy: "closed" }
      : {}),
    ...(own["DynamicUser"] === true
      ? {
          ProtectSystem: "strict",
          PrivateTmp: true,
          RestrictSUIDSGID: true,
          ProtectHome: home === "no" ? "read-only" : home,
        }
      : {}),
  };
}

function printedSettings(settings: Section, section: string): Lines {
  const lines: Record<string, readonly string[]> = {};
  for (const [key, value] of Object.entries(settings)) {
    if (UNPRINTED.has(key) || DEPENDENCIES.includes(key) || /^Exec(?!.*Path)/.test(key)) continue;
    Object.assign(
      lines,
      formOf(section, key, findKey(section, key)?.type.name)(value as never, key, settings),
    );
  }
  return lines;
}

/** Values from the typed model, including defaults for unset keys. */
function printedModel({ unit, service, timer, path, socket, mount }: UnitModel): Lines {
  const mode = (value: number): string => value.toString(8).padStart(4, "0");
  return {
    Description: [unit.description],
    DefaultDependencies: [yesNo(unit.defaultDependencies)],
    ...(service && {
      Type: [service.type],
      Restart: [service.restart],
      RestartSec: [roundSpan(service.restartMs)],
      RemainAfterExit: [yesNo(service.remainAfterExit)],
      NotifyAccess: [service.notifyAccess],
      TimeoutStartSec: [roundSpan(service.timeoutStartMs)],
      TimeoutStopSec: [roundSpan(service.timeoutStopMs)],
      RuntimeMaxSec: [roundSpan(service.runtimeMaxMs)],
      WatchdogSec: [roundSpan(service.watchdogMs)],
      KillMode: [service.killMode],
      KillSignal: [service.killSignal],
      FinalKillSignal: [service.finalKillSignal],
      SendSIGKILL: [yesNo(service.sendSigkill)],
      SendSIGHUP: [yesNo(service.sendSighup)],
      PIDFile: service.pidFile === undefined ? [] : [service.pidFile],
    }),
    ...(timer && {
      Persistent: [yesNo(timer.persistent)],
      WakeSystem: [yesNo(timer.wakeSystem)],
      RemainAfterElapse: [yesNo(timer.remainAfterElapse)],
      Accuracy: [formatTimeSpan(timer.accuracyMs)],
      FixedRandomDelay: [yesNo(timer.fixedRandomDelay)],
    }),
    ...(path && {
      MakeDirectory: [yesNo(path.makeDirectory)],
      DirectoryMode: [mode(path.directoryMode)],
      TriggerLimitIntervalSec: [roundSpan(path.triggerLimitIntervalMs)],
      TriggerLimitBurst: [String(path.triggerLimitBurst)],
    }),
    ...(socket && {
      Backlog: [String(socket.backlog)],
      SocketMode: [mode(socket.socketMode)],
      DirectoryMode: [mode(socket.directoryMode)],
      RemoveOnStop: [yesNo(socket.removeOnStop)],
      TimeoutSec: [roundSpan(socket.timeoutMs)],
      ...(socket.accept
        ? { MaxConnections: [String(socket.maxConnections)] }
        : {
            FlushPending: [yesNo(socket.flushPending)],
            FileDescriptorName: [socket.fileDescriptorName],
          }),
    }),
    ...(mount && {
      Where: [mount.where],
      What: [mount.what],
      DirectoryMode: [mode(mount.directoryMode)],
      LazyUnmount: [yesNo(mount.lazyUnmount)],
      ForceUnmount: [yesNo(mount.forceUnmount)],
    }),
  };
}

/** systemd prints words in double quotes with shell escapes where they need any. */
function unquote(line: string): string[] {
  return splitWords(line.replaceAll("\\$", "$").replaceAll("\\`", "`"), { relaxEscapes: true });
}

const DEPENDENCIES: readonly string[] = (
  "Requires Requisite Wants BindsTo Upholds Conflicts Before After OnSuccess OnFailure PartOf " +
  "PropagatesReloadTo ReloadPropagatedFrom PropagatesStopTo StopPropagatedFrom JoinsNamespaceOf " +
  "RequiresMountsFor"
).split(" ");

/** Other settings imply these: Slice=, PrivateTmp=, RuntimeDirectory=, BindToDevice=. */
function isImplied(key: string, name: string): boolean {
  const isType = /\.(slice|mount|socket|device)$|^(systemd-|dbus)/.test(name);
  return key === "RequiresMountsFor" || isType;
}

function dependenciesIn(
  dump: Dump,
  key: string,
  ours: ReadonlySet<string>,
  model: UnitModel,
): string[] {
  const started = model.timer?.unit ?? model.path?.unit;
  return (dump.get(key) ?? [])
    .filter((line) => line.includes("origin-file"))
    .map((line) => line.slice(0, line.lastIndexOf(" (")))
    .filter((name) => ours.has(name) || !(isImplied(key, name) || name === started));
}

/** Lines that are a set of words. */
const SETS =
  /^(SystemCall(Filter|Architectures)|.*Capabilities|CapabilityBoundingSet|.*Controllers|SocketBind.*|Secure Bits)$/;

/** systemd reorders conditions, dependencies and sets. The order of commands matters. */
function ordered(key: string, lines: readonly string[]): readonly string[] {
  if (/^(Exec|Environment$|BindPaths)/.test(key)) return lines;
  const known = lines.map((line) => line.replace(/ (untested|failed|succeeded)$/, ""));
  return (SETS.test(key) ? known.map(sortWords) : known).sort();
}

function sortWords(line: string): string {
  const mark = line.startsWith("~") ? "~" : "";
  return mark + line.slice(mark.length).split(" ").sort().join(" ");
}
