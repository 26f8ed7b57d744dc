import { spawnSync } from "node:child_process";
import { dirname } from "node:path";
import { expandEnvironment, loadUnit, parseUnitFile } from "@flotilla/units";
import { newestPath } from "../../../../../scripts/tested-programs.mjs";

export const GENERATOR: string = newestPath("quadlet");

/** The options of Podman that take no separate value. */
const FLAG =
  /^-(?:d|-(?:replace|rm|init|ignore|internal|ipv6|disable-dns|no-healthcheck|read-only(?:-tmpfs)?))$/;

/** A command line that the generator has written. */
export interface PodmanCommand {
  readonly unit: string;
  readonly kind: "run" | "pod" | "network" | "volume";
  /** The image, or the name of the network or volume. */
  readonly operand: string;
  /** Returns the values of an option that has these names. */
  readonly all: (...names: string[]) => string[];
}

/** Runs Podman's generator, which only prints services. Returns the commands for a directory's own files. */
export function generate(directory: string): PodmanCommand[] {
  const { stdout, error } = spawnSync(GENERATOR, ["-dryrun", "-no-kmsg-log"], {
    env: { QUADLET_UNIT_DIRS: directory },
    encoding: "utf8",
  });
  if (error) throw error;

  return stdout.split(/^(?=---\S+---$)/m).flatMap((part) => {
    const [, unit, text = ""] = /^---(\S+)---\n(.*)/s.exec(part) ?? [];
    const file = parseUnitFile(text);
    if (dirname(file.values("Unit", "SourcePath")[0] ?? "") !== directory) return [];
    const {
      execStart = [],
      execStartPre = [],
      environment,
    } = loadUnit(unit, file).unit?.service ?? {};
    const isPod = file.sections.some(({ name }) => name === "X-Pod");
    const command = (isPod ? execStartPre : execStart).at(-1);
    if (command === undefined) return [];
    const ofUser = { HOME: "%h", USER: "%u", XDG_RUNTIME_DIR: "%t" };
    return parseCommand(unit, expandEnvironment(command, { ...ofUser, ...environment }));
  });
}

function parseCommand(unit: string, argv: string[]): PodmanCommand {
  const words = argv.slice(argv.findIndex((word) => /^(?:run|pod|network|volume)$/.test(word)));
  const kind = words.shift();
  if (kind !== "run") words.shift();

  const options: [string, string][] = [];
  while (words[0]?.startsWith("-")) {
    const [name, attached] = words.shift().split(/=(.*)/s);
    options.push([name, attached ?? (FLAG.test(name) ? "true" : words.shift())]);
  }
  const all = (...names) =>
    options.flatMap(([name, value]) => (names.includes(name) ? [value] : []));
  return { unit, kind, operand: words[0] ?? "", all };
}
