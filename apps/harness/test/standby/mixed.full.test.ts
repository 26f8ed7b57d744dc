import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { canRunStandby } from "./support.js";

const COMPOSE = `name: app
services:
  db: { image: ${BUSYBOX}, command: sleep 1000, volumes: ["data:/data"] }
volumes:
  data:
    x-flotilla: { standby: true }
`;

it.runIf(hasRelease && canRunStandby)(
  "refuses a standby while a manager runs release 0a7e35ad",
  { timeout: 600_000 },
  async () => {
    const bin = join(await releasedBuild("0a7e35ad"), "bin");
    const flags = ["--ingress=false"];
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, bin, flags }));
    const [old] = cluster.machines;
    const file = join(cluster.root, "compose.yaml");
    writeFileSync(file, COMPOSE);
    await cluster.buildBusybox(bin);
    const up = async (machine) => (await machine.flotilla("compose", "-f", file, "up")).stderr;
    expect(await up(old)).toContain("cannot deploy project app: n1 still runs a release before");

    const newer = await cluster.addMachine("n2", flags);
    await newer.join((await old.api.membership.createJoinToken({ role: "manager" })).token);
    const refusal = "volume data cannot have a standby: the flotillad of n1 is too old";
    const content = `[Container]\nImage=${BUSYBOX}\nVolume=data:/data\n[X-Flotilla]\nVolumePolicy=data standby=yes\n`;
    await expect(newer.api.put("db.container", { content, desired: "launched" })).rejects.toThrow(
      refusal,
    );
    expect(await up(old)).toContain("cannot deploy project app: n1 still runs a release before");
    expect((await old.api.units()).filter(({ name }) => name.includes("db"))).toEqual([]);
  },
);
