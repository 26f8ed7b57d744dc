import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { script } from "../compose/test-project.js";
import { writeFiles } from "../images/support.js";
import { BUSYBOX } from "../network/cluster.js";
import { startOnSmallDisks } from "./small-disks.js";

const DISK_BYTES = 1e9;
const LAYER_BYTES = 35e6;

/** Deploys a changing layer to two machines with small disks, and then rolls the last one back. */
export async function deployAndRollBack(count: number): Promise<void> {
  await using disks = await startOnSmallDisks(DISK_BYTES, { machines: 2, workers: 1 });
  const { cluster } = disks;
  await cluster.loadBusybox();
  const { image: _, deploy, ...web } = script("exec sleep 9999");
  const services = {
    web: { ...web, build: ".", deploy: { ...deploy, replicas: 2 } },
    db: script("test -f /data/row || echo kept >/data/row; exec sleep 9999", {
      volumes: ["data:/data"],
    }),
  };
  const directory = writeFiles(cluster.root, {
    Dockerfile: `FROM ${BUSYBOX}\nCOPY layer version /\n`,
    "compose.yaml": JSON.stringify({ name: "shop", services, volumes: { data: {} } }),
  });
  const compose = (...args: string[]) =>
    cluster.ok("compose", "-f", join(directory, "compose.yaml"), ...args);
  for (let version = 1; version <= count; version++) {
    writeFileSync(join(directory, "layer"), randomBytes(LAYER_BYTES));
    writeFileSync(join(directory, "version"), `${version}`);
    await compose("up", "--build", "-d");
  }
  const versions = () =>
    Promise.all([1, 2].map((i) => cluster.ok("exec", `shop-web@${i}`, "--", "cat", "/version")));
  expect(await versions()).toEqual([`${count}`, `${count}`]);
  await cluster.ok("rollback", "shop-web@");
  expect(await versions()).toEqual([`${count - 1}`, `${count - 1}`]);
  expect(await compose("exec", "-T", "db", "cat", "/data/row")).toBe("kept\n");
  const base = (await cluster.api.images.list()).find(({ tags }) => tags.includes(BUSYBOX));
  expect(base?.machines).toHaveLength(2);
}
