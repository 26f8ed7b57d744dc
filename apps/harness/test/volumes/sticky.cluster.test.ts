import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { doctorNames } from "../operations/support.js";

describe.skipIf(!canRunNetworkCluster)("units with local data", () => {
  let cluster: NetworkCluster;
  beforeAll(async () => {
    cluster = await startNetworkCluster({ flags: ["--machine-ttl=5", "--restart-grace=600"] });
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  /** The machines on which a unit was started, in order. */
  const starts = (name: string): string[] => {
    const path = join(cluster.root, `${name}.starts`);
    return existsSync(path) ? readFileSync(path, "utf8").split("\n").filter(Boolean) : [];
  };
  const unit = (name: string, flotilla: string): string => `[Service]
ExecStart=/bin/sh -c 'echo %H >> ${cluster.root}/${name}.starts; exec sleep 9999'
[X-Flotilla]
${flotilla}
`;
  const launch = (name: string, flotilla: string) =>
    cluster.api.put(`${name}.service`, { content: unit(name, flotilla), desired: "launched" });
  const stateOf = async (name: string) => (await cluster.api.unit(`${name}.service`)).states[0];

  it("stay with their files, which a move does not copy", async () => {
    const content = "[Service]\nStateDirectory=redis\nExecStart=/bin/true\n";
    const file = join(cluster.root, "redis.service");
    writeFileSync(file, content);
    const { stderr } = await cluster.flotilla("load", file);
    expect(stderr).toBe("");
    await waitFor("its home", async () => (await cluster.api.explain("redis.service")).stays);
    const sticky = {
      content: `${content}[X-Flotilla]\nSticky=yes\n`,
      desired: "loaded",
      replace: true,
    };
    expect((await cluster.api.put("redis.service", sticky)).warnings).toEqual([]);
    const { target } = await waitFor("a machine", async () => {
      const info = await cluster.api.unit("redis.service");
      return info.target && info;
    });
    const other = cluster.machines.find(({ id }) => id !== target);
    const moving = cluster.api.volumes.moveUnit("redis.service", { machine: other.name });
    await expect(moving).rejects.toThrow(/does not copy: StateDirectory=redis/);
    // Machines of the first release would ignore Sticky=.
    expect((await cluster.api.unit("redis.service")).content).toContain("flotilla.volumes=yes");
    await cluster.api.destroy("redis.service");
  });

  it("outlive a crashed daemon and wait for their machine, while others fail over", async () => {
    const [n1, , n3] = cluster.machines;
    await launch("db", "Sticky=yes\nAffinity=flotilla.name=n3");
    await launch("named", "Machine=n3");
    await launch("fenced", "Sticky=yes\nWhenCutOff=stop\nAffinity=flotilla.name=n3");
    await launch("web", "Affinity=flotilla.name=n3");
    for (const name of ["db", "named", "fenced", "web"]) {
      expect((await cluster.machineOf(`${name}.service`)).name).toBe("n3");
      await waitFor("its first line", () => starts(name).length > 0);
    }
    const [db, named, fenced, web] = await Promise.all(
      ["db", "named", "fenced", "web"].map(stateOf),
    );
    const isAlive = async ({ mainPid }) =>
      (await n3.exec("test", "-d", `/proc/${mainPid}`)).code === 0;

    await n3.endDaemon("SIGKILL");
    await waitFor("web to fail over", () => starts("web").length === 2);
    await waitFor(
      "the others to be killed",
      async () => !(await isAlive(web)) && !(await isAlive(fenced)),
    );
    expect([await isAlive(db), await isAlive(named)]).toEqual([true, true]);
    expect((await n1.api.explain("db.service")).reason).toContain("keeps it on n3, which is down");
    const { hint } = await doctorNames(n1.api, "data-machine-down", "db.service");
    expect(hint).toMatch(
      /^start n3 .* run flotilla volume move --unit --no-copy db.service n[12] /,
    );
    expect((await n1.api.explain("db.service")).dataHint).toBe(hint);

    n3.start();
    await waitFor("the fenced unit to start again", () => starts("fenced").length >= 2);
    await cluster.machineOf("db.service");
    expect((await stateOf("db")).mainPid).toBe(db.mainPid);
    expect(["db", "named"].map(starts)).toEqual([["n3"], ["n3"]]);
    expect(new Set(starts("fenced"))).toEqual(new Set(["n3"]));
    expect(starts("web").filter((name) => name === "n3")).toHaveLength(1);
  });

  it("are reported by a drain, and move on an explicit command", async () => {
    const { code, stderr } = await cluster.flotilla("drain", "n3");
    expect(code).toBe(1);
    expect(stderr).toContain("db.service stays: Sticky=yes keeps it on n3");
    expect(stderr).toMatch(
      /to move it, run flotilla volume move (--force )?--unit db.service n[12]/,
    );
    expect(stderr).toContain("named.service stays: it has Machine=n3");
    expect(await cluster.ok("move", "db", "n2")).toContain("db.service now belongs on n2");
    await waitFor("db to start", () => starts("db").length === 2);
    expect(starts("db")).toEqual(["n3", "n2"]);
    await cluster.api.setAvailability(cluster.machines[2].id, { availability: "active" });
  });

  it("stay on a machine that boots late after a power loss, also without Sticky=", async () => {
    const [n1, n2, n3] = cluster.machines;
    await launch("legacy", "Affinity=flotilla.name=n3");
    await waitFor("its first line", () => starts("legacy").length > 0);
    await cluster.powerOff();
    await Promise.all([n1.powerOn(), n2.powerOn()]);
    await waitFor("db to run again", () => starts("db").length === 3);
    await waitFor("n3 to count as down", async () => (await n1.api.machines()).length === 2);
    // The engine has planned without n3 once this runs.
    await launch("probe", "");
    await cluster.machineOf("probe.service");
    expect((await n1.api.explain("legacy.service")).reason).toContain("waits up to 600 s");

    rmSync(join(n3.data, "directory-id"));
    await n3.powerOn();
    await waitFor("legacy to run again", () => starts("legacy").length === 2);
    expect(starts("legacy")).toEqual(["n3", "n3"]);
  });

  it("need a confirmation to start on a machine with a new data directory", async () => {
    await waitFor("the start to fail", async () => (await stateOf("fenced")).active === "failed");
    expect(await cluster.ok("journal", "fenced")).toContain("machine n3 was reinstalled");
    await cluster.api.volumes.moveUnit("fenced.service", { machine: "n3", force: true });
    expect((await cluster.machineOf("fenced.service")).name).toBe("n3");
  });
});
