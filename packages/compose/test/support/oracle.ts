import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { newestPath } from "../../../../scripts/tested-programs.mjs";
import type { LoadOptions } from "../../src/index.js";

/** Other versions print other defaults. scripts/install-test-tools.sh installs this one. */
const PROGRAM = newestPath("docker-compose");

/** Why tests that compare with Docker Compose are skipped, if they are. */
export const NO_ORACLE =
  spawnSync(PROGRAM, ["version"]).status === 0
    ? undefined
    : "docker-compose is missing: install micromamba and run scripts/install-test-tools.sh";

/** Runs `docker-compose config`, which needs neither a daemon nor a network. */
export function dockerConfig(options: LoadOptions, format = "json") {
  const flags = (flag: string, values: readonly (string | undefined)[] = []) =>
    values.flatMap((value) => (value === undefined ? [] : [flag, value]));
  const words = [
    ...flags("--file", options.files),
    ...flags("--project-name", [options.name]),
    ...flags("--profile", options.profiles),
    ...flags("--env-file", options.envFiles),
    ...flags("--project-directory", [options.projectDirectory]),
    ...["config", "--format", format, ...(options.services ?? [])],
  ];
  const { status, stdout, stderr } = spawnSync(PROGRAM, words, {
    cwd: options.cwd,
    env: { ...options.environment },
    encoding: "utf8",
  });
  return status === 0 ? { output: `${stdout.trimEnd()}\n` } : { error: stderr };
}

/** Returns the specification's JSON schema, which the program embeds as text. */
export function embeddedSchema(): object {
  const program = readFileSync(PROGRAM);
  const id = program.indexOf('"$id": "compose_spec.json"');
  const end = program.indexOf("\n}", id) + 2;
  return JSON.parse(program.toString("utf8", program.lastIndexOf("{", id), end));
}
