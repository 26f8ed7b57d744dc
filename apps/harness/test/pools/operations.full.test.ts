import { readFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLAD } from "../../src/index.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { FLAGS, localPool, PLAIN, readyMachines, serversIn, UNIT } from "./support.js";

describe.runIf(canRunNetworkCluster)("operating a local pool", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  let directory: string;
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: FLAGS });
    directory = join(cluster.root, "pool");
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("refuses bad requests, and changes nothing", async () => {
    const local = localPool(directory, ...PLAIN);
    await cluster.ok("pool", "create", "zero", ...local);
    for (const [message, ...args] of [
      [/is not a pool name/, "create", "Web_1", ...local],
      [/already exists/, "create", "zero", ...local],
      [/minimum 3 is greater than the maximum 2/, "create", "a", "--min=3", "--max=2", ...local],
      [/at most 200/, "create", "a", "--max=201", ...local],
      [/reserved/, "create", "a", "--metadata=pool=b", ...local],
      [/overlaps the route/, "create", "a", "--subnet=10.77.0.0/24", ...local],
      [/flotillad refuses the daemon options/, "create", "a", ...local, "--daemon-option=no=1"],
      [/minimum 2 is greater than the maximum 1/, "scale", "zero", "--min=2"],
      [/either a count/, "scale", "zero"],
      [/there is no pool a/, "rm", "a"],
    ] as [RegExp, ...string[]][]) {
      const result = await cluster.flotilla("pool", ...args);
      expect(result.stderr).toMatch(message);
      expect(result.code).toBeGreaterThan(0);
    }
    expect(await cluster.api.pools.list()).toMatchObject([{ name: "zero", min: 0, max: 1 }]);
    await cluster.ok("pool", "rm", "zero");
  });

  it("stores credentials as a secret that lives as long as the pool", async () => {
    const { api } = cluster;
    const request = { provider: "local", settings: { directory }, max: 1, credentials: "hunter2" };
    const { secret } = await api.pools.create("keys", request);
    expect(JSON.stringify(await api.pools.list())).not.toContain("hunter2");
    expect((await cluster.flotilla("secret", "rm", secret!)).stderr).toContain("used by pool keys");
    await api.pools.create("keys", { ...request, credentials: "hunter3", replace: true });
    await cluster.ok("pool", "create", "keys", "--provider=local", "--replace", "--idle-time=5s");
    expect(await api.pools.list()).toMatchObject([{ secret, settings: { directory } }]);
    expect(JSON.parse(await cluster.ok("secret", "ls", "-ojson"))).toMatchObject([{ version: 2 }]);
    await cluster.ok("pool", "rm", "keys");
    expect(JSON.parse(await cluster.ok("secret", "ls", "-ojson"))).toEqual([]);
  });

  it("admits one worker with a machine's token, and no second", async () => {
    // With this address the server's own daemon cannot join, so its token stays unused.
    const options = localPool(directory, ...PLAIN, "public-ip=127.0.0.1");
    await cluster.ok("pool", "create", "once", "--min=1", ...options);
    const { path, name } = await waitFor("the server", () => serversIn(directory)[0]);
    const token = readFileSync(join(path, "join-token"), "utf8");
    const joinAs = async (host: string) => {
      const machine = await cluster.addMachine(host, FLAGS);
      const root = `--system-root=${machine.home}/root`;
      return machine.exec(process.execPath, FLOTILLAD, "join", token, root, ...machine.flags);
    };
    expect((await joinAs("first")).stdout).toMatch(new RegExp(`${name} \\S+ is a worker`));
    expect((await joinAs("second")).stderr).toContain(`token was already used by ${name}`);
    await cluster.ok("pool", "rm", "once");
    expect(serversIn(directory)).toEqual([]);
    await cluster.machines[0].sees("voter up");
  });

  it("keeps a machine with a sticky unit, and replaces a dead one", async () => {
    const { api } = cluster;
    const options = [...localPool(directory, ...PLAIN), "--down-timeout=1s", "--idle-time=1s"];
    await cluster.ok("pool", "create", "data", "--min=2", ...options);
    const names = await readyMachines(api, "data", 2);
    await api.put("db.service", { content: `${UNIT}Sticky=yes\n`, desired: "launched" });
    const [id] = Object.keys(await cluster.machines[0].pidsOf("db.service", 1));
    const home = (await api.machines()).find((each) => each.id === id)!.name;

    const victim = serversIn(directory).find(({ name }) => name !== home)!;
    await cluster.machines[0].exec("sh", "-c", 'echo >"$0"/power', victim.path);
    await waitFor("the deletion", () => serversIn(directory).every((s) => s.path !== victim.path));
    const replaced = await readyMachines(api, "data", 2);
    expect(replaced.filter((name) => names.includes(name))).toEqual([home]);

    await cluster.ok("pool", "scale", "data", "0");
    expect(await readyMachines(api, "data", 1)).toEqual([home]);
    expect((await api.doctor()).findings.map(({ code }) => code)).toContain("pool-machine-kept");
    const refused = await cluster.flotilla("pool", "rm", "data");
    expect(refused.stderr).toContain(`${home} must be kept because it holds the sticky unit db`);
    await cluster.ok("pool", "rm", "data", "--keep-servers");
    expect(serversIn(directory).map(({ name }) => name)).toEqual([home]);
    await cluster.machines[0].pidsOf("db.service", 1);
  });
});
