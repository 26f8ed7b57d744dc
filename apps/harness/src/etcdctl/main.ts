import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { makeCertificates } from "../cluster/certificates.js";
import { DEBIAN_ETCD } from "../cluster/executables.js";
import type { EtcdctlCase } from "./cases/case.js";
import { ETCDCTL_CASES } from "./cases/index.js";
import { type CaseOutcome, Comparison, isSurprise, listSubcommands } from "./comparison.js";
import { ETCDCTL } from "./etcdctl.js";
import { SETTINGS, type Setting } from "./settings.js";

/**
 * `npm run etcdctl -w @flotilla/harness [-- --short] [--in=SETTING] [CASE]`: runs every etcdctl
 * subcommand against this repository's `etcd` and Debian's, in each setting. CASE and SETTING are
 * regular expressions for names. Exits with 1 if a case differs unexpectedly twice, if an expected
 * difference is missing, or if a subcommand was not run.
 */
const { values, positionals } = parseArgs({
  options: { short: { type: "boolean", default: false }, in: { type: "string", default: "." } },
  allowPositionals: true,
});
const missing = [
  [ETCDCTL, "etcd-client"],
  [DEBIAN_ETCD, "etcd-server"],
  ["/usr/bin/openssl", "openssl"],
].filter(([path = ""]) => !existsSync(path));
if (missing.length > 0) {
  console.error(`needs Debian's ${missing.map(([, name]) => name).join(", ")}`);
  process.exit(2);
}
const filter = new RegExp(positionals[0] ?? ".");
const cases = ETCDCTL_CASES.filter(
  ({ name, long }) => filter.test(name) && !(values.short && long === true),
);
const settings = SETTINGS.filter(({ name }) => new RegExp(values.in).test(name));
const directory = await mkdtemp(join(tmpdir(), "flotilla-etcdctl-"));
try {
  const certificates = await makeCertificates(directory, ["harness", "alice"]);
  /** Runs cases in new clusters, so that leftovers of an earlier attempt cannot affect them. */
  const runIn = async (
    setting: Setting,
    chosen: readonly EtcdctlCase[],
  ): Promise<readonly CaseOutcome[]> => {
    const outcomes: CaseOutcome[] = [];
    const folder = await mkdtemp(join(directory, "setting-"));
    await using comparison = await Comparison.start({ setting, directory: folder, certificates });
    for (const one of chosen) {
      const outcome = await comparison
        .run(one)
        .catch((error: unknown) => brokenOff(one, setting, error));
      print(outcome);
      outcomes.push(outcome);
      if (outcome.tried.size === 0) break;
    }
    return outcomes;
  };
  const outcomes: CaseOutcome[] = [];
  for (const [i, setting] of settings.entries()) {
    console.log(`— ${setting.name} (${i + 1} of ${settings.length})`);
    const chosen = cases.filter(({ when }) => when?.(setting) ?? true);
    const expected = (await runIn(setting, chosen)).filter((outcome) => !isSurprise(outcome));
    outcomes.push(...expected);
    const again = chosen.filter((one) => !expected.some(({ name }) => name === one.name));
    if (again.length === 0) continue;
    // etcdctl times out after five seconds, which either store may exceed on a loaded machine.
    console.log(`once more, what was not expected: ${again.length}`);
    outcomes.push(...(await runIn(setting, again)));
  }
  const isWhole = positionals.length === 0 && !values.short;
  process.exitCode = summarize(outcomes, isWhole ? await listSubcommands() : []) ? 0 : 1;
} finally {
  await rm(directory, { recursive: true, force: true });
}

/**
 * The outcome for a cluster that has stopped serving. Other settings continue in their own
 * clusters.
 */
function brokenOff({ name }: EtcdctlCase, setting: Setting, error: unknown): CaseOutcome {
  const differences = [error instanceof Error ? error.message : String(error)];
  return { setting, name, differences, reason: undefined, durationMs: 0, tried: new Set() };
}

function print(outcome: CaseOutcome): void {
  const { name, differences, reason, durationMs } = outcome;
  const verdict = differences.length === 0 ? "same" : "differs";
  const note = reason === undefined ? "" : ` (expected: ${reason})`;
  console.log(`${verdict} ${name} ${(durationMs / 1000).toFixed(1)} s${note}`);
  if (differences.length > 0 && reason === undefined) {
    console.log(differences.map((line) => `    ${line}`).join("\n"));
  }
}

/** Prints a summary, and returns true if the comparison passed. */
function summarize(outcomes: readonly CaseOutcome[], subcommands: readonly string[]): boolean {
  const tried = new Set(outcomes.flatMap((outcome) => [...outcome.tried]));
  const untried = subcommands.filter((name) => !tried.has(name));
  const surprises = outcomes.filter(isSurprise);
  const same = outcomes.filter(({ differences }) => differences.length === 0).length;
  console.log(
    `${outcomes.length} cases: ${same} the same, ${outcomes.length - same} different; ` +
      `${tried.size} subcommands tried`,
  );
  for (const { setting, name, differences } of surprises) {
    const what = differences.length > 0 ? "differs" : "is the same now, unlist it";
    console.log(`${what}: ${name} (${setting.name})`);
  }
  for (const name of untried) console.log(`not tried: ${name}`);
  return surprises.length === 0 && untried.length === 0;
}
