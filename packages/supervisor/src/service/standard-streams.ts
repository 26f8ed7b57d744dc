import type { HeldDescriptor, OutputFile, ProcessSpec } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { HandedListener } from "../socket/socket-unit.js";
import type { ExecSection } from "./protocol.js";
import { inputData, standardSettings, terminalOf } from "./standard-settings.js";

type Input = NonNullable<ProcessSpec["stdin"]>;
type Output = NonNullable<ProcessSpec["stdout"]>;

/** The sockets and terminal that a command's stream settings can refer to. */
interface Places {
  readonly section: ExecSection;
  readonly listeners: readonly HandedListener[];
  readonly terminal: string;
}

const NOWHERE: OutputFile = { path: "/dev/null", open: "overwrite" };

const OPEN: Readonly<Record<string, OutputFile["open"]>> = {
  append: "append",
  file: "overwrite",
  truncate: "truncate",
};

const TAKEN: Readonly<Record<string, "wait" | "force" | "fail">> = {
  tty: "wait",
  "tty-force": "force",
  "tty-fail": "fail",
};

/** Commands that run beside the main process do not take its terminal away from it. */
const TAKES_TERMINAL: ReadonlySet<ExecSection> = new Set([
  "ExecCondition",
  "ExecStartPre",
  "ExecStart",
  "ExecStopPost",
]);

/** True if a standard stream is the service's only socket, which is then not passed separately. */
export function usesSocket(settings: UnitSettings): boolean {
  return Object.values(standardSettings(settings)).includes("socket");
}

/**
 * Resolves descriptors 0 to 2 of a command (systemd.exec(5), "Logging and Standard Input/Output").
 * Empty input and journal output are omitted. Throws if a setting refers to a socket or name that
 * is not in `listeners`.
 */
export function standardStreams(
  settings: UnitSettings,
  section: ExecSection,
  listeners: readonly HandedListener[],
): Pick<ProcessSpec, "stdin" | "stdout" | "stderr"> {
  const { input, output, error } = standardSettings(settings);
  const places = { section, listeners, terminal: terminalOf(settings) };
  const data = input === "data" ? inputData(settings) : undefined;
  const stdin = data ? { data } : inputOf(input, places);
  const inherited = inheritedFrom(input, stdin, places);
  const stdout = outputOf(output, inherited, places);
  const stderr = error === output ? stdout : outputOf(error, inherited, places);
  return { ...(stdin && { stdin }), ...(stdout && { stdout }), ...(stderr && { stderr }) };
}

function inputOf(setting: string, places: Places): Input | undefined {
  const taken = TAKEN[setting];
  if (taken) {
    const { section, terminal } = places;
    return TAKES_TERMINAL.has(section) ? { terminal, taken } : undefined;
  }
  if (setting === "socket") return socketOf(places);
  const [, kind, name = ""] = /^(fd|file):(.*)$/s.exec(setting) ?? [];
  if (kind === "fd") return descriptorOf(name, places);
  return kind === "file" ? { path: name } : undefined;
}

/** Resolves `inherit`: the input stream, or a fallback if the command has none. */
function inheritedFrom(setting: string, stdin: Input | undefined, { terminal }: Places): Output {
  if (stdin) return "stdin";
  return setting in TAKEN ? { path: terminal, open: "terminal" } : NOWHERE;
}

function outputOf(setting: string, inherited: Output, places: Places): Output | undefined {
  if (setting === "inherit") return inherited;
  if (setting === "null") return NOWHERE;
  if (setting === "tty") return { path: places.terminal, open: "terminal" };
  if (setting === "socket") return socketOf(places) ?? inherited;
  const [, kind = "", name = ""] = /^(\w+):(.*)$/s.exec(setting) ?? [];
  if (kind === "fd") return descriptorOf(name, places);
  const open = OPEN[kind];
  return open && { path: name, open };
}

/** Returns undefined for a command that runs after the connection has closed. */
function socketOf({ section, listeners }: Places): HeldDescriptor | undefined {
  const [first, ...others] = listeners.filter(({ isStored }) => !isStored);
  if (others.length > 0) throw new Error("it has more than one socket");
  if (!first && section === "ExecStart") throw new Error("it has no socket");
  return first && { listener: first.id };
}

function descriptorOf(name: string, { listeners }: Places): HeldDescriptor {
  const found = listeners.find((one) => one.name === name);
  if (!found) throw new Error(`none of its descriptors is named ${name}`);
  return { listener: found.id };
}
