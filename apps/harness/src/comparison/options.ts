import { parseArgs } from "node:util";
import { chooseSeed } from "../process/random.js";
import type { ReplayOptions } from "./replay.js";

/** The text of `--help`. */
export const USAGE = `Usage: npm run compare:docker -w @flotilla/harness -- [OPTIONS] [SEED...]

Runs generated histories under Docker Compose and under Flotilla. It needs root.

  --seeds N         number of seeds if none is named, from SEED or a random one (default: 4)
  --jobs N          number of seeds to run concurrently (default: 4)
  --time SECONDS    begin no further seed after this time (default: no limit)
  --move            begin under Docker, move to Flotilla at a random step, and go back later
  --release COMMIT  compare an earlier release, or the built checkout in a directory
  --aspects REGEX   compare only the aspects that match, and what runs
  --settle SECONDS  time that Flotilla may be idle before it has Docker's state (default: 20)
  --no-shrink       print each history as it was generated`;

/** The command's options. */
export interface Options extends ReplayOptions {
  readonly seeds: readonly number[];
  readonly jobs: number;
  readonly timeMs: number;
  readonly release: string | undefined;
  readonly moves: boolean;
  readonly shrinks: boolean;
}

function positive(name: string, text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new Error(`${name} must be a positive integer, not "${text}"`);
}

/** Reads the command's arguments. Throws if one is invalid. */
export function parseOptions(args: string[]): Options {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      seeds: { type: "string", default: "4" },
      jobs: { type: "string", default: "4" },
      time: { type: "string" },
      move: { type: "boolean", default: false },
      release: { type: "string" },
      aspects: { type: "string", default: "" },
      settle: { type: "string", default: "20" },
      "no-shrink": { type: "boolean", default: false },
    },
  });
  const first = positive("SEED", String(chooseSeed()));
  const range = Array.from({ length: positive("--seeds", values.seeds) }, (_, i) => first + i);
  return {
    seeds: positionals.length > 0 ? positionals.map((seed) => positive("a seed", seed)) : range,
    jobs: positive("--jobs", values.jobs),
    timeMs: values.time === undefined ? Infinity : positive("--time", values.time) * 1_000,
    release: values.release,
    aspects: new RegExp(values.aspects),
    settleMs: positive("--settle", values.settle) * 1_000,
    moves: values.move,
    shrinks: !values["no-shrink"],
  };
}
