import { describe, expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { refuseCompanions, withCompanions, withoutIdle } from "./groups.js";
import { takeInventory } from "./inventory.js";
import { planNetworks } from "./networks.js";

const ofImage = (name, Image, more = {}) => dockerContainer(name, { Config: { Image }, ...more });

describe("groups", () => {
  const Mounts = [{ Type: "volume", Name: "media", Destination: "/media" }];
  const containers = [
    ofImage("edge/proxy", "traefik:v3", { networks: ["host"] }),
    dockerContainer("site/web", { Config: { Labels: { "traefik.enable": "true" } }, Mounts }),
    dockerContainer("sync/job", { Mounts, networks: ["shared"] }),
    dockerContainer("db/main", { networks: ["shared"] }),
    dockerContainer("alone/web", {
      Config: { Labels: { "traefik.enable": "false" } },
      networks: ["host"],
    }),
  ];
  const refusedWith = (added, refused = []) => {
    const { projects, ties } = takeInventory([...containers, ...added], []);
    return refuseCompanions([...projects.keys()], new Set(refused), ties).map(
      ({ subject }) => subject,
    );
  };

  it("are tied by networks, volumes and proxies", () => {
    const { ties } = takeInventory(containers, []);
    expect(withCompanions(["db"], ties).projects).toEqual(["db", "edge", "site", "sync"]);
    expect(withCompanions(["alone"], ties).projects).toEqual(["alone"]);
  });

  it("stay as a whole", () => {
    expect(refusedWith([], ["edge"])).toEqual(["site", "sync", "db"]);
  });

  it("leave a stopped project behind, unless it shares a volume or a restricted network", () => {
    const { projects, ties } = takeInventory(containers, []);
    const heldBy = (idle, restricted = []) =>
      refuseCompanions(
        [...projects.keys()],
        new Set([idle]),
        withoutIdle(ties, [idle], restricted),
      );
    expect(heldBy("db")).toEqual([]);
    expect(heldBy("db", ["shared"])).toHaveLength(3);
    expect(heldBy("site").map(({ subject }) => subject)).toEqual(["sync", "db"]);
  });

  it("stay with a running container of docker run, but not with a stopped one or a manager", () => {
    const networks = ["shared"];
    expect(refusedWith([dockerContainer("plain", { networks })])).toHaveLength(4);
    expect(
      refusedWith([dockerContainer("plain", { networks, State: { Running: false } })]),
    ).toEqual([]);
    expect(refusedWith([ofImage("ui", "louislam/dockge:1", { networks })])).toEqual([]);
  });
});

it("sorts containers into projects, managers and those that stay", () => {
  const { projects, managers, rows } = takeInventory(
    [
      ofImage("ui/main", "registry:5000/portainer/agent@sha256:1"),
      ofImage("shop/updater", "containrrr/watchtower"),
      ofImage("shop/web", "me/not-watchtower"),
      dockerContainer("moved/web"),
      dockerContainer("of-built-image", { compose: { project: "shop", service: "web" } }),
    ],
    ["moved"],
  );
  expect([...projects.keys()]).toEqual(["shop"]);
  expect(managers.map(({ Id }) => Id)).toEqual(["ui-main", "shop-updater"]);
  expect(rows).toMatchObject([{ action: "stay", subject: "of-built-image" }]);
});

describe("a network", () => {
  function plan(fields, definition = { external: true }, cluster = {}, moved = []) {
    const IPAM = {
      Config: [{ Subnet: "fd00::/64" }, { Subnet: "172.20.0.0/16", Gateway: "172.20.0.1" }],
    };
    return planNetworks(
      [{ name: "shop", networks: { key: { name: "net", ipam: {}, ...definition } } }],
      {
        networks: [{ Name: "net", Driver: "bridge", IPAM, ...fields }],
        containers: [dockerContainer("shop/web", { networks: ["net"] })],
        cluster,
        moved,
      },
    );
  }

  it("keeps the subnet that Docker chose", () => {
    const pool = { subnet: "172.20.0.0/16", gateway: "172.20.0.1" };
    expect(plan({ Internal: true }, { internal: true })).toMatchObject({
      networks: [{ pool, isDeclared: false }],
      rows: [],
    });
  });

  it("is a stand-in if one of its name has moved, and must not have that one's subnet", () => {
    const moved = (subnet) => [{ network: { Name: "net" }, pool: { subnet } }];
    expect(plan({}, undefined, {}, moved("172.18.0.0/16"))).toMatchObject({
      networks: [],
      standIns: [{ Name: "net" }],
      rows: [],
    });
    expect(plan({}, undefined, {}, moved("172.20.0.0/16")).rows).toMatchObject([
      { action: "refuse", hint: "run docker compose -p shop stop; docker network rm net" },
    ]);
  });

  it.each([
    ["lose internal", { Internal: true }],
    ["enable_icc", { Options: { "com.docker.network.bridge.enable_icc": "false" } }],
    ["driver overlay", { Driver: "overlay" }],
    ["its file says", {}, { ipam: { config: [{ subnet: "10.1.0.0/24" }] } }],
    ["cluster's range", {}, {}, { range: "172.16.0.0/12" }],
    ["network other", {}, {}, { networks: [{ name: "other", pool: { subnet: "172.20.5.0/24" } }] }],
  ])("is refused: %s", (reason, ...given) => {
    expect(plan(...given).rows).toMatchObject([
      { action: "refuse", text: expect.stringContaining(reason) },
    ]);
  });
});
