import { statSync } from "node:fs";
import { parseArgs } from "node:util";
import { formatDiagnostic } from "../diagnostics.js";
import { findUnitFiles } from "../node/find-files.js";
import { checkPath } from "./check-path.js";

/** By increasing severity. */
const LEVELS = ["info", "warning", "error", "never"];

const USAGE = `usage: units-lint [--fail-on=SEVERITY] PATH...

Checks systemd unit files, Podman Quadlet files and their drop-ins. A directory is searched recursively.

  --fail-on=SEVERITY  exit with 1 on a finding of this severity or worse:
                      ${LEVELS.join(", ")} (default: warning)

The exit code is 2 if the arguments are wrong or a path cannot be read.
`;

/** Runs the command `units-lint`, and returns its exit code. */
export function main(
  args: string[],
  print: (text: string) => void,
  warn: (text: string) => void,
): number {
  try {
    const { values, positionals: paths } = parseArgs({
      args,
      allowPositionals: true,
      options: {
        "fail-on": { type: "string", default: "warning" },
        help: { type: "boolean", short: "h" },
      },
    });
    if (values.help || paths.length === 0) {
      (values.help ? print : warn)(USAGE);
      return values.help ? 0 : 2;
    }
    const failOn = LEVELS.indexOf(values["fail-on"]);
    if (failOn < 0) throw new Error(`--fail-on takes one of ${LEVELS.join(", ")}`);
    return lint(paths.flatMap(filesAt), print) >= failOn ? 1 : 0;
  } catch (error) {
    warn(`units-lint: ${(error as Error).message}\n`);
    return 2;
  }
}

function filesAt(path: string): string[] {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined)
    throw new Error(`cannot read ${path}: there is no such file or directory`);
  const files = stats.isDirectory() ? findUnitFiles(path) : [path];
  if (files.length === 0) throw new Error(`there are no unit files in ${path}`);
  // An empty file, or a link to /dev/null, masks a unit.
  return files.filter((file) => statSync(file).size > 0);
}

/** Prints each finding once, although units share drop-ins. Returns the highest level, or -1. */
function lint(paths: readonly string[], print: (text: string) => void): number {
  const printed = new Set<string>();
  let worst = -1;
  for (const { diagnostics, files } of paths.map(checkPath)) {
    for (const one of diagnostics) {
      const text = formatDiagnostic(one, files.find(({ file }) => file === one.file)?.text);
      if (!printed.has(text)) print(`${text}\n`);
      printed.add(text);
      worst = Math.max(worst, LEVELS.indexOf(one.severity));
    }
  }
  return worst;
}
