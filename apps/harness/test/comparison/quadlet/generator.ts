import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { expandEnvironment, loadUnit, parseUnitFile } from "@flotilla/units";
import { newestPath } from "../../../../../scripts/tested-programs.mjs";

export const GENERATOR: string = newestPath("quadlet");

/** The generator names one missing network of a container at a time. */
const NETWORKS_MAX = 8;

/** The options of Podman that take no separate value. */
const FLAG =
  /^-(?:d|-(?:replace|rm|init|ignore|internal|ipv6|disable-dns|no-healthcheck|read-only(?:-tmpfs)?))$/;

/** A command line that the generator has written. */
export interface PodmanCommand {
  readonly file: string;
  readonly kind: "run" | "pod" | "network" | "volume";
  /** The image, or the name of the network or volume. */
  readonly operand: string;
  /** Returns the values of an option that has these names. */
  readonly all: (...names: string[]) => string[];
}

/**
 * Runs Podman's generator, which only prints services. A network that applications share has its file
 * in another directory, so an empty one stands in for it.
 */
function runGenerator(directory: string): string {
  const others = mkdtempSync(join(tmpdir(), "flotilla-quadlet-"));
  const env = { QUADLET_UNIT_DIRS: `${directory}:${others}` };
  try {
    for (let attempt = 1; ; attempt++) {
      const run = spawnSync(GENERATOR, ["-dryrun", "-no-kmsg-log"], { env, encoding: "utf8" });
      if (run.error) throw run.error;
      const missing = run.stderr.match(/[\w.-]+\.network(?= was not found)/g);
      if (missing === null || attempt === NETWORKS_MAX) return run.stdout;
      for (const name of missing) writeFileSync(join(others, name), "[Network]\n");
    }
  } finally {
    rmSync(others, { recursive: true });
  }
}

/** Returns the generator's commands for a directory's own files. */
export function generate(directory: string): PodmanCommand[] {
  const services = runGenerator(directory).split(/^(?=---\S+---$)/m);
  return services.flatMap((part) => {
    const [, unit, text = ""] = /^---(\S+)---\n(.*)/s.exec(part) ?? [];
    const file = parseUnitFile(text);
    const [source = ""] = file.values("Unit", "SourcePath");
    if (dirname(source) !== directory) return [];
    const {
      execStart = [],
      execStartPre = [],
      environment,
    } = loadUnit(unit, file).unit?.service ?? {};
    const isPod = file.sections.some(({ name }) => name === "X-Pod");
    const command = (isPod ? execStartPre : execStart).at(-1);
    if (command === undefined) return [];
    const ofUser = { HOME: "%h", USER: "%u", XDG_RUNTIME_DIR: "%t" };
    return parseCommand(
      basename(source),
      expandEnvironment(command, { ...ofUser, ...environment }),
    );
  });
}

function parseCommand(file: string, argv: string[]): PodmanCommand {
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
  return { file, kind, operand: words[0] ?? "", all };
}
