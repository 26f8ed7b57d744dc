import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { untilMigrated } from "./data-version.js";
import { unpack } from "./recorded/archive.js";
import { canOpenFixtures, LIMIT_MS } from "./recorded/expectations.js";
import { WITHOUT_INIT } from "./recorded/fill.js";
import { DATA, type FixedMachine, FixedSite, FLAGS } from "./recorded/site.js";

const INIT = ["init", "--foreground", ...FLAGS];
const READY = /^flotillad join /m;

const migrated = (machine: FixedMachine) =>
  untilMigrated((key) => machine.ok(`flotilla kv get --print-value-only ${key}`));

async function untilDown({ api }: FixedMachine, names: string[]): Promise<void> {
  const down = async () => (await api.downMachines()).map(({ name }) => name).join();
  await waitFor(`${names} to be down`, async () => (await down()) === names.join());
}

/** Saves /srv/store.db: the unmigrated store of a cluster without `init`, which has n0 and n1. */
async function saveWithoutInit(site: FixedSite): Promise<void> {
  const old = await site.boot("old");
  await old.start(...WITHOUT_INIT);
  await migrated(old);
  await old.ok(`flotilla kv put /flotilla/roster/${"0".repeat(32)} '{"name":"n0","ip":""}'
    flotilla kv del /flotilla/data-versions/current
    flotilla kv save store.db`);
  await old.stop();
}

describe.runIf(canOpenFixtures)("a snapshot on a new machine", { timeout: LIMIT_MS }, () => {
  it("is migrated once the lost machines of a cluster without init are removed", async () => {
    await using site = new FixedSite(REPOSITORY);
    await saveWithoutInit(site);
    const machine = await site.boot("new");
    await machine.ok(`flotillad --data-dir=${DATA} ${WITHOUT_INIT.join(" ")} --restore=store.db`);
    await machine.start(...WITHOUT_INIT);
    await untilDown(machine, ["n0", "n1"]);
    await machine.ok("flotilla machine remove n0 n1");
    await migrated(machine);
  });

  it("is migrated at once if init gives such a cluster a CA, because none can return", async () => {
    await using site = new FixedSite(REPOSITORY);
    await saveWithoutInit(site);
    const machine = await site.boot("n1");
    await machine.launch([...INIT, "--restore=/srv/store.db"], READY);
    await migrated(machine);
    expect(await machine.api.downMachines()).toEqual([]);
  });

  it("is migrated once the lost manager is removed", async () => {
    await using site = new FixedSite(REPOSITORY);
    unpack(site, "0.1.0", ["./shared/backup"]);
    // A machine with the manager's name or address would replace it.
    for (const name of ["n1", "n2"]) await site.boot(name);
    const machine = await site.boot("spare");
    const sources = ["--restore=/srv/backup/store.db", "--cluster-key=/srv/backup/cluster.key"];
    await machine.launch([...INIT, "--name=spare", ...sources], READY);
    await untilDown(machine, ["n1", "n2"]);
    // It holds volumes, so the refusal without --force names that option.
    expect((await machine.run("flotilla machine remove n1")).stderr).toContain("--force n1");
    await machine.ok("flotilla machine remove --force n1");
    await migrated(machine);
  });
});
