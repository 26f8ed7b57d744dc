import { expect } from "vitest";
import type { Application } from "../application.js";
import { eventually, type Project } from "../project.js";

async function redis(project: Project, ...args: string[]) {
  return JSON.parse(await project.exec("sentinel", "redis-cli", "-e", "--json", ...args));
}

const ask = (project: Project, command: string) =>
  redis(project, "-p", "26379", "sentinel", command, "cache");

/** Runs a command on the server that Sentinel names, as a client library does. */
async function onMaster(project: Project, ...command: string[]) {
  const [address] = await ask(project, "get-master-addr-by-name");
  return redis(project, "-h", address, ...command);
}

/** Waits until Sentinel knows one master and one other server, which follows it. Returns the master's ID. */
async function settledMaster(project: Project): Promise<string> {
  let id = "";
  await eventually("one master and one replica", async () => {
    const master = await ask(project, "master");
    expect(master).toMatchObject({ flags: "master", "role-reported": "master" });
    // Sentinel also remembers the addresses of containers that were replaced.
    const replicas = (await ask(project, "replicas")).filter(({ flags }) => flags === "slave");
    expect(replicas).toMatchObject([{ "master-link-status": "ok" }]);
    expect([replicas[0].runid, ""]).not.toContain(master.runid);
    // Sentinel learns of a restart up to ten seconds later.
    const info = await project.exec("sentinel", "redis-cli", "-h", master.ip, "info", "server");
    expect(info).toContain(`run_id:${master.runid}`);
    id = master.runid;
  });
  return id;
}

/** A record is a member of a set. The check fails over to the replica and back. */
export const sentinel: Application = {
  name: "sentinel",
  images: ["redis"],
  async write(project, record) {
    await settledMaster(project);
    expect(await onMaster(project, "sadd", "records", record)).toBe(1);
  },
  read: (project) => onMaster(project, "smembers", "records"),
  async check(project) {
    const records = (await sentinel.read(project)).sort();
    const masters = [await settledMaster(project)];
    const epoch = Number((await ask(project, "master"))["config-epoch"]);
    for (let failovers = 1; failovers <= 2; failovers++) {
      await eventually("a failover to begin", () => ask(project, "failover"));
      masters.push(await settledMaster(project));
      expect(await ask(project, "master")).toMatchObject({
        "config-epoch": `${epoch + failovers}`,
      });
      expect((await sentinel.read(project)).sort()).toEqual(records);
    }
    expect(masters[1]).not.toBe(masters[0]);
    expect(masters[2]).toBe(masters[0]);
  },
};
