import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { freePorts, waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { GLOBAL_UNIT, type Machine, Site } from "../membership/machines.js";

const VERSION_KEY = "/flotilla/data-versions/current";
const DEPLOYMENT_KEY = "/flotilla/deployments/shop/old";
/** An `up` of 0.7.0, whose `intent` a migration deletes. */
const OLD_UP =
  '{"action":"up","author":"ann","at":1,"phase":"done","warnings":[],"tasks":[],"intent":{"change":"none","services":[],"isWholeProject":true,"unawaited":[]}}';

// The tests share one machine and run in order.
describe.runIf(hasRelease)("the stored data of 0.7.0", { timeout: 400_000 }, () => {
  const site = new Site();
  const options: { flags: string[]; bin?: string } = { flags: [] };
  let machine: Machine;
  let released: string;
  let pids: Record<string, number>;
  afterAll(() => site[Symbol.asyncDispose]());

  const stored = async (key: string) =>
    JSON.parse((await machine.ok("kv", "get", key, "--print-value-only")).trim() || "{}");
  const hasCopy = async () => "checkpointPolicy" in (await stored("/flotilla/projects/shop"));
  const hasIntent = async () => "intent" in (await stored(DEPLOYMENT_KEY));
  const backups = () => join(machine.data, "migration-backups");
  const untilMigrated = () => machine.printed(/the stored data is up to date/);

  /** Hands the units over to 0.7.0, or to this release if `bin` is undefined. */
  async function switchTo(bin: string | undefined) {
    machine.daemon.signal("SIGUSR2");
    await machine.daemon.exited;
    options.bin = bin;
    machine.start();
    await machine.printed(/node is up/);
  }

  it("is migrated after a backup, and again after a rollback, without restarting a unit", async () => {
    released = join(await releasedBuild(), "bin");
    const ports = await freePorts(3);
    const listeners = ["api", "peer", "client"].map(
      (name, i) => `--listen-${name}=127.0.0.1:${ports[i]}`,
    );
    options.flags = ["--name=n1", ...listeners, "--machine-ttl=30", "--network=false"];
    options.bin = released;
    machine = site.add("n1", options);
    await machine.init();
    const folder = join(site.root, "shop");
    mkdirSync(folder);
    writeFileSync(join(folder, "web.service"), GLOBAL_UNIT);
    await machine.ok("deploy", folder);
    pids = await machine.pidsOf("web.service", 1);
    expect(await hasCopy()).toBe(true);
    await machine.ok("kv", "put", DEPLOYMENT_KEY, OLD_UP);

    await switchTo(undefined);
    await untilMigrated();
    expect([await hasIntent(), await hasCopy()]).toEqual([false, false]);
    expect(readdirSync(backups())).toHaveLength(1);

    await switchTo(released);
    await waitFor("0.7.0 to copy the settings again", hasCopy);
    await machine.ok("kv", "put", DEPLOYMENT_KEY, OLD_UP);
    await switchTo(undefined);
    await untilMigrated();
    expect([await hasIntent(), await hasCopy()]).toEqual([false, false]);
    expect(await machine.pidsOf("web.service", 1)).toEqual(pids);
  });

  it("is migrated after the restore of that backup", async () => {
    await machine.stop();
    renameSync(join(machine.data, "store"), join(site.root, "store"));
    const file = join(backups(), readdirSync(backups()).sort()[0]);
    const restored = await machine.flotillad(`--data-dir=${machine.data}`, "--restore", file);
    expect(restored, restored.stderr).toMatchObject({ code: 0 });
    machine.start();
    await untilMigrated();
    expect(await hasIntent()).toBe(false);
    pids = await machine.pidsOf("web.service", 1);
  });

  it("is refused once a newer release has changed its format, and the unit keeps running", async () => {
    const refusal = /cannot use the cluster's data: a newer release has migrated it.*\n {2}hint: /;
    await machine.flotilla("kv", "put", VERSION_KEY, '{"version":99,"needsFormat":99}');
    expect(await machine.daemon.exited).toMatchObject({ code: 1 });
    expect(machine.daemon.output()).toMatch(refusal);

    expect(await machine.start().exited).toMatchObject({ code: 1 });
    expect(machine.daemon.output()).toMatch(refusal);
    expect(machine.daemon.output()).not.toContain("node is up");
    const [pid] = Object.values(pids);
    expect(existsSync(`/proc/${pid}`)).toBe(true);
    // No daemon is left to stop it.
    process.kill(pid);
  });
});
