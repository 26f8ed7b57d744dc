import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { JobMode } from "../../src/index.js";

/** One action on a scenario's units. Steps run in order. */
export interface Step {
  readonly verb:
    | ("start" | "stop" | "restart" | "reload" | "kill")
    /** `load` gives a unit its new text; `await` waits until it is in a sub state. */
    | ("load" | "await" | "reset-failed");
  readonly unit: string;
  readonly sub: string | undefined;
  readonly mode: JobMode | undefined;
  /** The next step waits until the job is over. */
  readonly waits: boolean;
}

/** A scenario to run on both systemd and this package. */
export interface Scenario {
  /** The file's name without its extension. */
  readonly title: string;
  /** The prefix of its units' names. */
  readonly name: string;
  /** Texts by the units' full names, the scenario's name in front. */
  readonly units: ReadonlyMap<string, string>;
  /** The unit texts to reload the units with. */
  readonly reloaded: ReadonlyMap<string, string>;
  readonly steps: readonly Step[];
  /** The unit whose end is waited for, and the sub state that it ends in. */
  readonly until: readonly [unit: string, sub: string];
  /** Why the two differ here, where they do. */
  readonly differs: string | undefined;
  /** The order of its events depends on a short sleep or time limit, which a stalled machine can outlast. */
  readonly isTimed: boolean;
}

/** A sleep or a setting of less than ten seconds. */
const SHORT_TIME = /\bsleep \d(\.\d+)?\b(?!\.)|Sec=(\d+ms|\d(\.\d+)?s?)$/m;

const FOLDER = join(import.meta.dirname, "scenarios");

/**
 * Replaces `/tmp/mounts` in the scenarios, so that a run mounts and deletes only in a directory of its
 * own. A mount unit is named after its path, so the prefix `tmp-mounts` changes with it.
 */
export const MOUNTS_DIRECTORY: string = `/tmp/mounts${randomBytes(6).toString("hex")}`;

/** Selects scenarios by name, for debugging. */
const CHOSEN = new RegExp(process.env["STORIES"] ?? "");

/**
 * The scenarios in `scenarios/`, one per file. `--- NAME.TYPE` starts a unit's text, in which `@`
 * stands for the scenario's name and a dash, and `@@` for `@`. `--- steps` starts the steps, which
 * omit `.service`: `stop a fail` gives a job mode, `start a &` does not wait, `load a` loads the text
 * under `--- NAME.TYPE reloaded`, `await a SUB` waits for a state, and `reset-failed a` is as in
 * systemctl. The last step, `until SUB`, names the first unit's final state.
 *
 * Start the name of a file in `/run`, `/tmp` or `/var/lib` with `flotilla-@`, also in
 * `RuntimeDirectory=` and `StateDirectory=`. The clean-up finds a scenario's files by that prefix.
 */
export const SCENARIOS: readonly Scenario[] = readdirSync(FOLDER)
  .filter((file) => file.endsWith(".scenario") && CHOSEN.test(file))
  .sort()
  .map((file) =>
    parseScenario(file.replace(/\.scenario$/, ""), readFileSync(join(FOLDER, file), "utf8")),
  );

function parseScenario(fileName: string, source: string): Scenario {
  const name = fileName.replace(/^tmp-mounts/, MOUNTS_DIRECTORY.slice(1).replace("/", "-"));
  const text = source.replaceAll("/tmp/mounts", MOUNTS_DIRECTORY);
  const full = (unit: string): string => `${name}-${unit.includes(".") ? unit : `${unit}.service`}`;
  const own = (mark: string): string => (mark === "@@" ? "@" : `${name}-`);
  const units = new Map<string, string>();
  const reloaded = new Map<string, string>();
  let lines: readonly string[] = [];
  for (const part of text.split(/^--- /m).slice(1)) {
    const [title = "", ...body] = part.trimEnd().split("\n");
    const unit = title.replace(/ reloaded$/, "");
    if (title === "steps") lines = body;
    else
      (unit === title ? units : reloaded).set(
        full(unit),
        `${body.join("\n").replace(/@@?/g, own)}\n`,
      );
  }
  const [first = ""] = units.keys();
  const steps = lines.slice(0, -1).map((line): Step => {
    const [verb = "", unit = "", last] = line.replace(/ &$/, "").split(" ");
    return {
      verb: verb as Step["verb"],
      unit: full(unit),
      sub: verb === "await" ? last : undefined,
      mode: verb === "await" ? undefined : (last as JobMode | undefined),
      waits: !line.endsWith(" &"),
    };
  });
  const sub = lines.at(-1)?.replace(/^until /, "") ?? "";
  const differs = /^differs: (.*)$/m.exec(text)?.[1];
  const isTimed = SHORT_TIME.test(text);
  return { title: fileName, name, units, reloaded, steps, until: [first, sub], differs, isTimed };
}
