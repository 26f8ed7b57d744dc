import { formatDiagnostic } from "@flotilla/units";
import { CliError, Exit } from "../../errors.js";
import { isDataFormat, showData } from "../../output/output.js";
import { checkSources } from "./check-sources.js";
import { withRefusals } from "./refusals.js";
import { readSources } from "./sources.js";
import { printOut } from "./terminal.js";

/**
 * The values of --fail-on, by increasing severity. With `never`, findings do not affect the exit
 * code.
 */
const LEVELS = ["info", "warning", "error", "never"] as const;
type Level = (typeof LEVELS)[number];

export interface LintOptions {
  readonly failOn: string;
  readonly output: string;
  readonly name: string;
}

/** `units lint`: prints diagnostics, and exits with 1 if any is at least as severe as --fail-on. */
export async function lint(paths: readonly string[], options: LintOptions): Promise<void> {
  const failOn = levelOf(options.failOn);
  const sources = await readSources(paths, options.name);
  const { diagnostics, texts } = checkSources(sources);
  const all = withRefusals(diagnostics, sources, paths);
  if (isDataFormat(options.output)) {
    await printOut(await showData(all, options.output));
  } else {
    for (const one of all) await printOut(`${formatDiagnostic(one, texts.get(one.file))}\n`);
  }
  if (all.some(({ severity }) => LEVELS.indexOf(severity) >= LEVELS.indexOf(failOn))) {
    throw new Exit(1);
  }
}

export function levelOf(text: string): Level {
  const level = LEVELS.find((one) => one === text);
  if (level !== undefined) return level;
  throw new CliError(`--fail-on: unknown severity "${text}"`, {
    hint: `use one of ${LEVELS.join(", ")}`,
    exitCode: 2,
  });
}
