import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { canCreateNetworks } from "@flotilla/test-support";
import { afterAll, beforeAll, expect, it } from "vitest";
import { GLOBAL_UNIT, type Machine } from "../membership/machines.js";
import { runIsolated } from "../operations/isolated.js";
import { run } from "../run.js";
import { committed, UpdateSite } from "./support.js";

const site = new UpdateSite();
const key = join(site.root, "signer");
const LIMITS = ["--rejoin-within=150s", "--healthy-for=0"];
let n1: Machine;
let n2: Machine;
let pids: Record<string, number>;

beforeAll(async () => {
  [n1, n2] = [await site.machine("n1"), await site.machine("n2")];
  await n2.join(await n1.init());
  await n1.api.put("everywhere.service", { content: GLOBAL_UNIT, desired: "launched" });
  pids = await n1.pidsOf("everywhere.service", 2);
});
afterAll(() => site[Symbol.asyncDispose]());

it("updates every machine to a signed release without restarting a unit", async () => {
  const file = join(site.root, "1.release");
  await n1.ok("update", "keygen", key);
  await n1.ok("update", "sign", site.archive("1.0.0"), `--signing-key=${key}.key`, `--out=${file}`);
  const untrusted = await n1.flotilla("update", "publish", file);
  expect(untrusted.stderr).toMatch(/is not trusted\n.*hint: .*flotilla update trust/);
  await n1.ok("update", "trust", `${key}.pub`);
  await n1.ok("update", "publish", file);

  expect(await n1.ok("update", "start", "1.0.0", ...LIMITS)).toMatch(/Update to 1.0.0: done\n$/);
  expect([n1, n2].map(committed)).toEqual(["1.0.0", "1.0.0"]);
  expect(await n1.pidsOf("everywhere.service", 2)).toEqual(pids);
  const reported = [...(await n1.api.machines()), await n2.api.cluster()];
  expect(reported.map(({ version }) => version)).toEqual(["1.0.0", "1.0.0", "1.0.0"]);
  expect((await n2.flotillad("--version", `--data-dir=${n2.data}`)).stdout).toBe("1.0.0\n");
});

it("rolls a crashing release back on the canary, and refuses it from then on", async () => {
  const log = join(site.root, "starts");
  await n1.api.updates.trust(site.key.publicKey.pem);
  await site.publish("2.0.0", site.archive("2.0.0", `echo "$2" >> ${log}; exit 3`));
  const { code, stderr } = await n1.flotilla("update", "start", "2.0.0", ...LIMITS);
  expect(stderr).toContain("n2: rolled back: it used up its start attempts");
  expect(code).toBe(1);
  expect(readFileSync(log, "utf8")).toBe(`${n2.data}\n`.repeat(3));
  expect([n1, n2].map(committed)).toEqual(["1.0.0", "1.0.0"]);
  expect(await n1.pidsOf("everywhere.service", 2)).toEqual(pids);

  const { findings } = await n1.api.doctor();
  expect(findings.find(({ code }) => code === "update-failed")?.hint).toContain("a new version");
  await expect(n1.api.updates.resume()).rejects.toThrow("has failed on n2");
  await expect(n1.api.updates.start({ version: "2.0.0" })).rejects.toThrow("has failed on n2");
});

it("gives a release's allocator setting to the daemon, and not to its units", async () => {
  const content = GLOBAL_UNIT.replace("\n", "\nPassEnvironment=MALLOC_MMAP_THRESHOLD_\n");
  await n1.api.put("heir.service", { content, desired: "launched" });
  const units = Object.values(await n1.pidsOf("heir.service", 2));
  const childOf = (pid) => readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim();
  const settingOf = (pid) =>
    /MALLOC_MMAP_THRESHOLD_=(\d+)/.exec(readFileSync(`/proc/${pid}/environ`, "utf8"))?.[1];

  // The installation sets nothing, and its launcher has run since before the update.
  const launcher = childOf(n2.daemon.pid);
  expect(settingOf(launcher)).toBeUndefined();
  expect(settingOf(childOf(launcher))).toBe("131072");
  expect(units.map(settingOf)).toEqual([undefined, undefined]);
});

it("refuses a downgrade and a release for another architecture", async () => {
  await site.publish("0.9.0");
  await expect(n1.api.updates.start({ version: "0.9.0" })).rejects.toThrow("is older than 1.0.0");
  await site.publish("3.0.0", undefined, { architecture: "mips" });
  await expect(n1.api.updates.start({ version: "3.0.0" })).rejects.toThrow(/no release 3.0.0 for/);
});

it("runs the current release for the installed commands", async () => {
  const mark = 'echo "$(basename "$0") of 4.0.0" >&2';
  await site.publish("4.0.0", site.archive("4.0.0", mark));
  await n1.ok("update", "start", "4.0.0", ...LIMITS);
  for (const verb of ["init", "join", "check", "uninstall"]) {
    const { stderr } = await n2.flotillad(verb, "--data-dir", n2.data, "--help");
    expect(stderr).toBe("flotillad of 4.0.0\n");
  }
  // Another machine of the same host has not been updated.
  expect((await n2.flotillad("join", `--data-dir=${n2.home}/new`, "--help")).stderr).toBe("");
  const env = { ...n2.env, FLOTILLA_DATA_DIR: n2.data };
  const cli = await run(join(site.bin, "flotilla"), ["--help"], { env });
  expect(cli.stderr).toBe("flotilla of 4.0.0\n");
});

it.runIf(canCreateNetworks())(
  "uninstalls the installed commands from the current release",
  async () => {
    await site.stopAll();
    const uninstall = [join(site.bin, "flotillad"), "uninstall", "--delete-data", "--force"];
    const places = [`--data-dir=${n2.data}`, `--system-root=${n2.home}/root`];
    const { stdout } = await runIsolated(n2.home, n2.home, [...uninstall, ...places]);
    expect(stdout).toContain(`Removed the programs from ${dirname(site.bin)}.`);
    expect([readdirSync(site.bin), existsSync(n2.data)]).toEqual([[], false]);
  },
);
