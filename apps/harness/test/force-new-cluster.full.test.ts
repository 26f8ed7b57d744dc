import { expect, it, onTestFinished } from "vitest";
import { FlotillaCluster, Member, PATIENCE, waitFor } from "../src/index.js";
import { temporaryDirectory, untilFinished } from "./support.js";

it("the start after --force-new-cluster gives the lost machines no restart grace", async () => {
  const directory = temporaryDirectory();
  // The leases of the lost machines must outlast the forced start.
  const flags = [`--machine-ttl=${8 * PATIENCE}`, "--restart-grace=3600"];
  const cluster = untilFinished(await FlotillaCluster.start({ directory, flags }));
  const [{ name, ports, api }] = cluster.members;
  const content = "[Service]\nExecStart=/bin/sleep 1000\n";
  for (const unit of ["a", "b", "c"])
    await api.put(`${unit}.service`, { content, desired: "launched" });
  const activeOn = async (): Promise<string[]> =>
    (await api.states()).flatMap(({ active, machine }) => (active === "active" ? machine : []));
  await waitFor("a unit on each machine", async () => new Set(await activeOn()).size === 3);
  await Promise.all(cluster.members.map((member) => member.kill()));

  const startAlone = async (...more: string[]): Promise<Member> => {
    const own = [
      "--cluster-id=flotilla",
      `--initial-cluster=${name}=http://127.0.0.1:${ports.peer}`,
    ];
    const member = new Member(name, directory, ports, [...own, ...flags, ...more]);
    onTestFinished(async () => void (await member.stop()));
    member.start();
    await member.ready();
    return member;
  };
  await (await startAlone("--force-new-cluster")).stop();
  const machine = await (await startAlone()).machineId();
  await expect
    .poll(activeOn, { timeout: 40_000 * PATIENCE, interval: 500 })
    .toEqual([machine, machine, machine]);
});
