// Only a unit's machine decides whether it works. If a test here fails, read its verdict instead:
// state/readiness.ts in the daemon, and status/readiness.ts of the client elsewhere.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const REPOSITORY = join(import.meta.dirname, "../../..");
const SOURCES = [
  "apps/{node,cli,dashboard}/src/**/*.{ts,tsx}",
  "packages/{client,deploy}/src/**/*.ts",
];

/** The files and folders that may compare a unit's health, with the reason. */
const ALLOWED = {
  "apps/node/src/agent/health/": "runs the checks",
  "apps/node/src/agent/status/": "is the judge",
  "packages/client/src/status/released-verdict.ts": "is the judge for a machine of 0.7.0",
  "apps/node/src/features/docker-api/view/events.ts": "reports Docker's health_status events",
  "packages/client/src/docker/state.ts": "shows Docker's Health field",
  "apps/cli/src/migrate/verify/verify-move.ts": "compares that field with Docker's own",
  "apps/dashboard/src/ui/pages/workload/status.tsx": "shows the result of the check",
};

const RESULT = `"(?:starting|healthy|unready|unhealthy)"`;
const JUDGEMENTS = [
  new RegExp(`\\bhealth\\)?\\s*(?:===|!==)\\s*${RESULT}`),
  /\bhealth\s*(?:=|\?\?)\s*"healthy"/,
  /\bisOneOf\([\w.?]*\bhealth,|\.includes\([\w.?]*\bhealth\)|\bswitch \([\w.?]*\bhealth\)/,
  /\.restarts\s*(?:-|>=?)\s*[A-Za-z(]/,
  /\.awaitsPorts\b(?!\(|\?\.\()/,
];
const isJudgement = (text: string): boolean => JUDGEMENTS.some((pattern) => pattern.test(text));

const judges = globSync(SOURCES, { cwd: REPOSITORY })
  .filter((file) => !/\.test\.tsx?$/.test(file))
  .filter((file) => isJudgement(readFileSync(join(REPOSITORY, file), "utf8")));
const allowed = Object.keys(ALLOWED);

it("has no second test of a unit's health", () => {
  expect(judges.filter((file) => !allowed.some((path) => file.startsWith(path)))).toEqual([]);
});

it("lists no exception that is not needed", () => {
  expect(allowed.filter((path) => !judges.some((file) => file.startsWith(path)))).toEqual([]);
});
