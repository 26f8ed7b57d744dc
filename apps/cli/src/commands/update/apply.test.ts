import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { contextOf } from "../../../test/context.js";
import { releaseVersion } from "../../distribution/source.js";
import { apply } from "./apply.js";
import { policyOf } from "./policy-options.js";

const POLICY = {
  channel: "stable",
  canaries: "1",
  atOnce: "1",
  rejoinWithin: "30s",
  healthyFor: "10s",
  timeout: "10min",
};

/** Runs `update apply` on machines given as `[state, version]`. Without a version, one has the release. */
async function applied(machines: string[][], { wasApplied = true, running = undefined } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-apply-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const source = { archive: [join(directory, "flotilla-1.0.0-linux-x64.tar.gz")], nodeMirror: "" };
  writeFileSync(source.archive[0], "program");
  const version = await releaseVersion(source);
  const statusOf = (phase: string) => ({
    ...(wasApplied && { update: { version, phase, reason: "", startedAt: 1, policy: running } }),
    machines: machines.map(([state, own = version], i) => ({
      id: `n${i + 1}`,
      name: `n${i + 1}`,
      state,
      version: own,
    })),
    releases: wasApplied ? [{ version, architecture: "amd64" }] : [],
  });
  const phases = running ? ["running"] : [];
  const { context, printed } = contextOf({
    machines: async () => [{ architecture: "amd64" }],
    updates: {
      status: async () => statusOf(phases.shift() ?? "done"),
      start: async () => statusOf("running"),
    },
  });
  await apply(context, { ...POLICY, ...source, allowDowngrade: false, block: true }, {});
  return printed.join("\n").replaceAll(version, "VERSION");
}

it("says that the cluster is up to date if it is repeated", async () => {
  expect(await applied([["done"], ["done"]])).toBe(
    "The cluster is up to date: all machines run VERSION.",
  );
});

it("publishes nothing for a cluster that was set up with this release", async () => {
  expect(await applied([["idle"]], { wasApplied: false })).toMatch(/^The cluster is up to date/);
});

it("names the machines that lack the release", async () => {
  expect(await applied([["done"], ["down", "0.9.0"], ["idle", "0.8.0"]])).toBe(
    `n2 is down, and has 0.9.0.
n3 is not selected, and has 0.8.0.
The other machines are up to date: they run VERSION.`,
  );
  expect(await applied([["done"], ["skipped", "0.9.0"]])).toMatch(/n2: skipped.*VERSION: done$/s);
});

it("follows an update in progress, but refuses options that it would not apply", async () => {
  const running = { selector: {}, windows: [], ...policyOf(POLICY) };
  expect(await applied([["waiting", "0.9.0"]], { running })).toMatch(/VERSION: done$/);
  const windowed = { ...running, windows: ["Sat 22:00-04:00"] };
  await expect(applied([["waiting", "0.9.0"]], { running: windowed })).rejects.toMatchObject({
    message: expect.stringContaining("already running with other options"),
    hint: expect.stringContaining("flotilla update pause"),
  });
});
