// A distant machine may write its own records. These tests check that it gains nothing by doing so.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withPins } from "@flotilla/client/internal";
import { pino } from "pino";
import { describe, expect, it, onTestFinished } from "vitest";
import { folderRange } from "../src/api/auth/store/key-ranges.js";
import { workerPolicy } from "../src/api/auth/store/worker-policy.js";
import { listItems } from "../src/features/backups/items.js";
import { DistantAccess } from "../src/features/images/distant-access.js";
import { ClusterRoutes } from "../src/features/ingress/cluster-routes.js";
import { ingressFindings } from "../src/features/ingress/findings.js";
import { caddyUnit } from "../src/features/ingress/proxy/caddy-unit.js";
import { unfoundedAttachments } from "../src/features/network/controller/unfounded-attachments.js";
import { obstacle } from "../src/features/standby/controller/observe.js";
import { Binder } from "../src/features/volumes/controller/binder.js";
import { chooseHome } from "../src/features/volumes/controller/homes.js";
import { planMove } from "../src/features/volumes/controller/plan-move.js";
import { replicaFindings } from "../src/features/volumes/replica-findings.js";
import { unitHash } from "../src/state/writes/registry.js";
import { startBackupState } from "./support/backup-state.js";
import { digestOf } from "./support/image-state.js";

const COPY_ID = "0".repeat(16);
const ADDRESSES = {
  ip: "10.213.77.1",
  api: "https://10.213.77.1:49153",
  peerUrl: "",
  clientUrl: "",
};
const MEMBER = { name: "vps", role: "worker", joinedAt: 0, keyFingerprint: "", ...ADDRESSES };
const ATTACHMENT = { address: "172.25.3.2", names: [], links: [], ports: [], healthy: true };
const CONTAINER = "[Container]\nImage=localhost/a\n";

/** m1 and m2 are at home, and m3 is the distant machine `vps`. */
async function startWorld() {
  const state = await startBackupState();
  const { view, planner, put, value } = state;
  await put("member", "m3", { ...MEMBER, distant: { exposed: true } });
  await put("subnet", "m3", { subnet: "172.25.3.0/24" });
  return {
    ...state,
    /** Rewrites the distant machine's own record. */
    claim: (fields) => put("machine", "m3", { ...value("machine", "m3"), ...fields }),
    async declare(name: string, content: string, machine?: string) {
      await put("unit", `${name}.service`, { content, hash: unitHash(content) });
      await put("desired", `${name}.service`, { state: "launched" });
      if (machine) await put("schedule", `${name}.service`, { machine, reason: "" });
    },
    /** Lists the units that the scheduler would let run on the distant machine. */
    admitted: () =>
      [...view.units.keys()].filter((unit) =>
        planner
          .current()
          .explain(unit)
          .some(({ machine, refusals }) => machine === "m3" && refusals.length === 0),
      ),
  };
}

const service = (rules: string): string => `[Service]\nExecStart=/bin/true\n${rules}\n`;
const networkOf = (name: string) => ({
  ...ATTACHMENT,
  networks: [{ name, aliases: [], internal: false }],
});

describe("the placement on a distant machine", () => {
  it("admits ingress, and the units that name the machine or an admin's label", async () => {
    const { declare, claim, put, admitted } = await startWorld();
    await declare("any", service(""));
    await declare("global", service("[X-Fleet]\nGlobal=true"));
    await declare("able", service("[X-Fleet]\nMachineMetadata=flotilla.containers=yes"));
    await declare("named", service("[X-Flotilla]\nMachine=vps"));
    await declare("labelled", service("[X-Fleet]\nMachineMetadata=zone=cloud"));
    await declare("proxy", caddyUnit());
    await claim({ capabilities: ["containers", "ingress"] });
    expect(admitted()).toEqual(["named.service", "proxy.service"]);

    await put("override", "m3", { metadata: { zone: "cloud" } });
    expect(admitted()).toEqual(["named.service", "labelled.service", "proxy.service"]);
  });

  it("ignores the name, addresses and labels that the machine gives itself", async () => {
    const { declare, claim, view, admitted } = await startWorld();
    await declare("db", service("[X-Fleet]\nMachineMetadata=role=db"));
    await declare("old", service("[X-Flotilla]\nMachine=nas"));
    const elsewhere = { ip: "192.168.1.2", api: "https://192.168.1.2:443", worker: false };
    await claim({
      name: "nas",
      metadata: { role: "db" },
      distant: { labels: ["role"] },
      ...elsewhere,
    });

    expect(admitted()).toEqual([]);
    const { ip, api } = ADDRESSES;
    expect(view.machines.get("m3").value).toMatchObject({ name: "vps", ip, api, worker: true });
  });

  it("accepts the labels of a worker behind NAT, which is not exposed", async () => {
    const { declare, claim, put, admitted } = await startWorld();
    await declare("any", service(""));
    await declare("db", service("[X-Fleet]\nMachineMetadata=role=db"));
    await claim({ metadata: { role: "db" } });
    await put("member", "m3", { ...MEMBER, distant: { exposed: false } });
    expect(admitted()).toEqual(["db.service"]);
  });

  it("keeps a unit there while the machine is down, until another machine suits it", async () => {
    const { declare, planner, put, remove } = await startWorld();
    const actions = () =>
      planner
        .current()
        .plan()
        .actions.map(({ type, machine }) => `${type} ${machine}`);
    await put("override", "m3", { metadata: { zone: "cloud" } });
    await declare("web", service("[X-Fleet]\nMachineMetadata=zone=cloud"), "m3");
    await remove("machine", "m3");
    expect(actions()).toEqual([]);

    await put("override", "m2", { metadata: { zone: "cloud" } });
    expect(actions()).toEqual(["unschedule m3", "schedule m2"]);
  });

  it("gives it no standby, new volume or spare image, but a volume that a user moves there", async () => {
    const world = await startWorld();
    const { view, planner, catalog, put, remove, claim, unit } = world;
    await unit("db", "Volume=data:/data\nNetwork=none");
    await claim({ capabilities: [...view.machines.get("m3").value.capabilities, "snapshots"] });
    await remove("machine", "m1");
    const group = { units: ["db.service"], volumes: ["data"] };

    expect(obstacle(world, group, "m3")).toMatch(/must name the machine/);
    expect(
      chooseHome(view, planner.current(), { units: [], volumes: ["new"] }, [], undefined),
    ).toBe("m2");
    await put("imageCopy", `${digestOf("1")}/m2`, {});
    expect(catalog.replicas(digestOf("1"))).toEqual({ missing: 0, candidates: [] });
    expect(planMove(world, group, "m3", { isChosen: true })).toMatchObject({ to: "m3" });
  });
});

describe("the doctor of one machine and a distant one", () => {
  it("does not suggest spreading replicas", async () => {
    const world = await startWorld();
    for (const name of ["web@1", "web@2"]) {
      await world.declare(name, `${CONTAINER}Volume=data:/data\nNetwork=none\n`);
    }
    await world.put("volume", "data", { id: COPY_ID, machine: "m1", machineName: "m1" });
    expect(replicaFindings(world)).toMatchObject([{ code: "replicas-on-one-machine" }]);

    await world.remove("machine", "m2");
    expect(replicaFindings(world)).toEqual([]);
  });
});

describe("a volume that only a distant machine reports", () => {
  it("ties no unit to it", async () => {
    const world = await startWorld();
    const { declare, put, value } = world;
    await put("volumeCopy", `data@${COPY_ID}/m3`, {});
    await put("volumeCopy", `anon-a@${COPY_ID}/m3`, { unit: "app.service", destination: "/data" });
    await declare("db", `${CONTAINER}Volume=data:/data\nNetwork=none\n`, "m2");
    await declare("app", CONTAINER);

    await new Binder({ ...world, log: pino({ enabled: false }) }).run(0);
    expect(value("volume", "data").machine).toBe("m2");
    expect(value("sticky", "app.service")).toBeUndefined();
  });

  it("is not backed up, which would give the machine the repository's credentials", async () => {
    const world = await startWorld();
    await world.put("volumeCopy", `bait@${COPY_ID}/m3`, {});
    expect(listItems(world)).toEqual([]);

    await world.unit("cache", "Volume=own:/data", "", "m3");
    expect(listItems(world).map(({ name }) => name)).toEqual(["own"]);
  });
});

describe("a distant machine's networks", () => {
  it("do not include those of a global unit that does not select it", async () => {
    const { declare, keys, models, view } = await startWorld();
    const file = `${CONTAINER}Network=backend\n[X-Fleet]\nGlobal=true\n[X-Flotilla]\nStore=shop\n`;
    const rights = () => {
      const policy = workerPolicy(
        { keys, models, domain: "f", view: () => view },
        { get() {} },
        "m3",
      );
      const record = Buffer.from(JSON.stringify(networkOf("backend")));
      return [
        policy.mayPut(keys.of("attachment", "agent.service/m3"), record),
        policy.mayRead(folderRange(`${keys.privatePrefix}stores/shop/`)),
      ];
    };

    await declare("agent", file);
    expect(rights()).toEqual([false, false]);
    await declare("agent", `${file}Machine=vps\n`);
    expect(rights()).toEqual([true, true]);
  });

  it("end when the unit leaves the machine or the network", async () => {
    const { declare, put, view, models } = await startWorld();
    await put("attachment", "app.service/m3", networkOf("backend"));
    const unfoundedWith = async (network: string, machine: string) => {
      await declare("app", `${CONTAINER}Network=${network}\n`, machine);
      return unfoundedAttachments(view, models);
    };

    expect(await unfoundedWith("backend", "m3")).toEqual([]);
    expect(await unfoundedWith("frontend", "m3")).toEqual(["app.service/m3"]);
    expect(await unfoundedWith("backend", "m2")).toEqual(["app.service/m3"]);
  });
});

describe("ingress with a distant machine", () => {
  const routed = (lines: string, options = "") =>
    `${CONTAINER}${lines}\n[X-Flotilla]\nIngress=shop.example.com 8080 ${options}\n`;

  it("takes neither a foreign unit nor a foreign address for a backend", async () => {
    const { declare, put, view, models } = await startWorld();
    const routes = new ClusterRoutes(view, models);
    const addresses = () => routes.backends(routes.table().routes[0]).map(({ address }) => address);
    const state = { hash: "", load: "loaded", active: "active", sub: "running", mainPid: 1 };
    await put("state", "web.service/m3", { ...state, launched: true, restarts: 0, changedAt: 0 });
    await put("attachment", "web.service/m3", networkOf("web"));

    await declare("web", routed("Network=web"), "m3");
    expect(addresses()).toEqual(["172.25.3.2:8080"]);
    await put("attachment", "web.service/m3", { ...networkOf("web"), address: "192.168.1.2" });
    expect(addresses()).toEqual([undefined]);
    await declare("web", routed("Network=host"), "m2");
    expect(addresses()).toEqual([]);
  });

  it("opens the ports of routes and of their authentication services, on their machines only", async () => {
    const { declare, view, models } = await startWorld();
    await declare("web", routed("Network=web", "forward-auth=login.service:9091/check"), "m2");
    await declare("login", `${CONTAINER}Network=host\n`, "m1");
    await declare("db", `${CONTAINER}Network=web\n`, "m2");

    const routes = new ClusterRoutes(view, models);
    expect(routes.portsOn("m2")).toEqual([{ attachment: "web.service", port: 8080 }]);
    expect(routes.portsOn("m1")).toEqual([{ port: 9091 }]);
  });

  it("names the public address in the hint for a failing certificate", async () => {
    const { declare, put, view, models } = await startWorld();
    const link = { address: ADDRESSES.ip, publicKey: `${"A".repeat(43)}=`, invitedAt: 0 };
    await put("underlayLink", "m3", { ...link, endpoint: "203.0.113.7" });
    await put("ingressSettings", "acme", { directory: "https://acme.test/dir" });
    await declare("web", routed("Network=web"), "m2");
    const issued = {
      source: "acme",
      origin: "",
      chain: "",
      key: { id: "k", sealedWith: "k" },
      notBefore: 0,
      notAfter: 1,
    };
    await put("ingressCertificate", "shop.example.com", { issued });

    const findings = ingressFindings(view, new ClusterRoutes(view, models), 2);
    const { hint } = findings.find(({ code }) => code === "ingress-certificate-expiring");
    expect(hint).toContain("resolves to 203.0.113.7 (vps)");
  });
});

it("gives a distant machine only the images of its units, and those that a manager grants", async () => {
  const world = await startWorld();
  const directory = mkdtempSync(join(tmpdir(), "blobs-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const blobPath = (digest: string): string => join(directory, digest);
  const [index, manifest, layer, foreign] = ["1", "2", "3", "4"].map(digestOf);
  writeFileSync(blobPath(index), JSON.stringify({ manifests: [{ digest: manifest }] }));
  writeFileSync(blobPath(manifest), JSON.stringify({ layers: [{ digest: layer }] }));
  const pinned = (digest: string) => withPins(CONTAINER, { "image:localhost/a:latest": digest });
  await world.declare("edge", pinned(index), "m3");
  await world.declare("db", pinned(foreign), "m2");

  const access = new DistantAccess({ ...world, blobPath });
  for (const digest of [index, manifest, layer]) await access.check("m3", digest);
  await access.check("m1", foreign);
  await access.whileGranted("m3", foreign, () => access.check("m3", foreign));
  await world.view.refresh();
  await expect(access.check("m3", foreign)).rejects.toMatchObject({ code: "not-allowed" });
});
