import { describe, expect, it } from "vitest";
import { NOW, startBackupState } from "../../../test/support/backup-state.js";
import { DataMap } from "../data/index.js";
import { planRestore } from "./controller/plan-restore.js";
import { listItems } from "./items.js";
import { enclosedSource, excludesOf, excludesTag } from "./layers.js";
import { layersOfItem } from "./recovery/item-layers.js";
import { backupStatus } from "./status.js";

const ID = "0123456789abcdef";

async function start() {
  const cluster = await startBackupState();
  return {
    ...cluster,
    /** Adds a unit of the project that its name begins with. */
    async service(name: string, lines: string, policy = "") {
      await cluster.put("owner", `unit/${name}`, { project: name.split("-")[0] });
      await cluster.unit(name, lines, policy);
    },
    async link(name: string, path: string) {
      await cluster.put("owner", `volume/${name}`, { project: name.split("_")[0] });
      await cluster.put("volumeCopy", `${name}@${ID}/m2`, { path });
    },
  };
}

const plan = (cluster) =>
  listItems(cluster).map(({ name, method, excluded = [] }) =>
    `${name} ${method} ${excluded}`.trim(),
  );

const backUp = (cluster, time = NOW) =>
  listItems(cluster)
    .filter(({ method }) => method !== "none")
    .map(({ key, type, name, method, project, excluded = [] }) => ({
      id: name,
      item: key,
      time,
      format: "2",
      [type]: name,
      method,
      project,
      excludes: excludesTag(excluded),
    }));

function restore(cluster, snapshots, request) {
  const { steps, notices } = planRestore(cluster, listItems(cluster), snapshots, request);
  return {
    steps: steps.map(({ name, layers, spared, only }) => ({ name, layers, spared, only })),
    consequences: notices.consequences,
  };
}

describe("the parts of a volume", () => {
  async function withParts() {
    const cluster = await start();
    const mounts = "Volume=data:/data\nVolume=data:/cache:subpath=cache";
    await cluster.unit("app", mounts, "VolumePolicy=data\nVolumePolicy=data backup=none");
    await cluster.unit("db", "Volume=data:/db:subpath=db", "VolumePolicy=data backup-command=true");
    await cluster.unit(
      "log",
      "Volume=data:/log:subpath=cache/log",
      "VolumePolicy=data backup=live",
    );
    await cluster.unit("web", "Volume=data:/www:subpath=www");
    return cluster;
  }

  it("each have their own setting", async () => {
    expect(plan(await withParts())).toEqual([
      "data stop db,cache",
      "data/cache none log",
      "data/db dump",
      "data/cache/log live",
    ]);
  });

  it("pause the writers at and around them, and not those of other parts", async () => {
    const items = listItems(await withParts());
    expect(items[0].writers).toEqual(["app.service", "web.service"]);
    expect(items[2]).toMatchObject({ writers: ["db.service"], outerWriters: ["app.service"] });
  });

  it("are restored with it if they have files, and are otherwise spared", async () => {
    const cluster = await withParts();
    const { steps, consequences } = restore(cluster, backUp(cluster), { volume: "data" });
    const layers = [
      { id: "data", to: "" },
      { id: "data/cache/log", to: "cache/log" },
    ];
    expect(steps).toEqual([
      { name: "data", layers, spared: ["db", "cache"], only: ["", "cache/log"] },
    ]);
    expect(consequences).toMatchObject([
      { name: "not-restored:data/db", hint: "flotilla backup dump data/db prints it" },
    ]);
  });

  it("come back with it after their setting, or the volume itself, was removed", async () => {
    const cluster = await withParts();
    await cluster.unit("app", "Volume=data:/data");
    const snapshots = backUp(cluster);
    await cluster.unit("log", "Volume=data:/log:subpath=cache/log");
    for (const request of [{ volume: "data" }, { volume: "data", as: "check" }]) {
      const [{ layers }] = restore(cluster, snapshots, request).steps;
      expect(layers.map(({ to }) => to)).toEqual(["", "cache/log"]);
    }
  });
});

describe("a restored cluster", () => {
  /** The manifest has the present items, and the snapshots are older. */
  function recovered(cluster, snapshots) {
    const items = listItems(cluster);
    const newest = new Map(snapshots.map((one) => [one.item, one]));
    const { layers, lacking } = layersOfItem(items[0], items, newest);
    return [...layers.map(({ id, to }) => `${id} at ${to || "."}`), ...lacking];
  }

  it.for([
    ["a volume", "data", "data:/queue:subpath=broker", undefined],
    ["a directory in place", "data", "data:/queue:subpath=broker", "/srv/shop/data"],
    ["a path", "/srv", "/srv/broker:/queue", undefined],
  ])("gets the inner files of %s that had their own settings", async ([, name, mount, path]) => {
    const cluster = await start();
    const deploy = async (policy: string) => {
      await cluster.service("shop-app", `Volume=${name}:/data`);
      await cluster.service("shop-broker", `Volume=${mount}`, policy);
      if (path) await cluster.link(name, path);
    };
    await deploy(`VolumePolicy=${mount.split(":")[0]} backup=live`);
    const snapshots = backUp(cluster);
    await deploy("");
    expect(plan(cluster)).toEqual([`${name} stop`]);
    expect(recovered(cluster, snapshots)).toEqual([`${name} at .`, `${name}/broker at broker`]);
    expect(recovered(cluster, snapshots.slice(0, 1))).toEqual([`${name} at .`, "broker"]);
  });

  it("gets the parts of a volume once, and none that is excluded now", async () => {
    const cluster = await start();
    await cluster.unit("app", "Volume=data:/data");
    const part = (name: string, method: string) =>
      cluster.unit(name, `Volume=data:/a:subpath=${name}`, `VolumePolicy=data backup=${method}`);
    await part("cache", "live");
    await part("log", "live");
    const snapshots = backUp(cluster);
    await part("cache", "none");
    expect(recovered(cluster, snapshots)).toEqual(["data at .", "data/log at log"]);
  });
});

describe("one dump command for several paths", () => {
  const dumps = (cluster) =>
    listItems(cluster).flatMap(({ name, dump }) => (dump ? `${name} ${dump.unit}` : []));

  it.for([
    ["data/a", "data/b", "data:/db:subpath=a", "data:/db:subpath=b"],
    ["data", "data/b", "data:/db", "data:/db:subpath=b"],
    ["/srv", "/srv/b", "/srv:/db", "/srv/b:/db"],
  ])("runs in each service that has it: %s and %s", async ([first, second, ...mounts]) => {
    const cluster = await start();
    for (const [index, mount] of mounts.entries()) {
      const policy = `VolumePolicy=${mount.split(":")[0]} backup-command=pg_dumpall`;
      await cluster.service(`shop-db${index}`, `Volume=${mount}`, policy);
    }
    expect(dumps(cluster)).toEqual([`${first} shop-db0.service`, `${second} shop-db1.service`]);
  });

  it("runs once if one service mounts them all", async () => {
    const cluster = await start();
    const mounts = "Volume=data:/db:subpath=db\nVolume=data:/wal:subpath=wal";
    await cluster.unit("db", mounts, "VolumePolicy=data backup-command=pg_dumpall");
    expect(plan(cluster)).toEqual(["data dump"]);
  });
});

describe("a path inside another project's", () => {
  async function nested() {
    const cluster = await start();
    await cluster.service("files-web", "Volume=/srv:/srv");
    await cluster.service("shop-app", "Volume=/srv/uploads:/a\nVolume=shop_data:/b");
    await cluster.link("shop_data", "/srv/shop/data");
    await cluster.service("proxy-web", "Volume=proxy_www:/www:ro");
    await cluster.link("proxy_www", "/srv/shop/data/public");
    return cluster;
  }

  it("belongs to the innermost one that writes to it", async () => {
    expect(plan(await nested())).toEqual([
      "proxy_www stop",
      "shop_data stop",
      "/srv stop uploads,shop/data",
      "/srv/uploads stop",
    ]);
  });

  it("is found through a symbolic link that its machine reports", async () => {
    const cluster = await nested();
    await cluster.service("blog-app", "Volume=/opt/blog:/a");
    await cluster.put("dataPlaces", "m2", { links: { "/opt/blog": "/srv/b" }, moved: [] });
    expect(plan(cluster)).toContain("/srv stop b,uploads,shop/data");
  });

  it("is restored with its own project, and spared by the others", async () => {
    const cluster = await nested();
    const restored = (project) => restore(cluster, backUp(cluster), { project }).steps;
    expect(restored("shop").map(({ name }) => name)).toEqual(["shop_data", "/srv/uploads"]);
    expect(restored("files")).toMatchObject([{ name: "/srv", spared: ["uploads", "shop/data"] }]);
    expect(restore(cluster, backUp(cluster), { project: "files" }).consequences).toEqual([]);
    expect(() => restored("proxy")).toThrow("project proxy only reads proxy_www");
  });

  it("is restored by any path in it", async () => {
    const cluster = await nested();
    const restored = (volume) => restore(cluster, backUp(cluster), { volume }).steps;
    expect(restored("/srv/shop/data/")).toMatchObject([{ name: "shop_data", only: undefined }]);
    const path = "public/a";
    expect(restored(`/srv/shop/data/${path}`)).toMatchObject([
      { name: "shop_data", only: [path], layers: [{ from: path, to: path }] },
    ]);
  });

  it("is taken from the outer snapshot of an earlier release, if it has no newer one", async () => {
    const cluster = await nested();
    const item = listItems(cluster).at(-1);
    const earlier = {
      id: "old",
      item: "path:m2:%2Fsrv",
      path: "/srv",
      time: NOW - 1,
      method: "stop",
    };
    const sourceIn = (snapshots) => enclosedSource(new DataMap(cluster), snapshots, item);
    expect(
      restore(cluster, [earlier, sourceIn([earlier])], { project: "shop" }).steps,
    ).toMatchObject([{ name: "/srv/uploads", layers: [{ id: "old", from: "uploads", to: "" }] }]);
    expect(sourceIn([earlier, ...backUp(cluster)])).toBeUndefined();
  });
});

it("saves anonymous volumes and written paths, and lists the rest with a reason", async () => {
  const cluster = await start();
  const upload = "Volume=%C/flotilla-compose/%n.db-abcdef/content:/app/db.json";
  const lines = `Volume=/etc/app:/keys\nVolume=/etc/other:/b\n${upload}`;
  await cluster.service("shop-app", lines, "VolumePolicy=/etc/app backup=stop");
  const owner = { unit: "shop-app.service", destination: "/data" };
  await cluster.put("volumeCopy", `anon-a@${ID}/m2`, owner);
  await cluster.put("volumeCopy", `anon-b@${ID}/m2`, { ...owner, unit: "gone.service" });
  expect(
    backupStatus(cluster)
      .items.slice(1)
      .map(({ name, method, reason }) => [name, reason ?? method]),
  ).toEqual([
    ["anon-a", "stop"],
    ["/etc/app", "stop"],
    ["/etc/other", "stop"],
    ["/var/cache/flotilla-compose/shop-app.service.db-abcdef", "live"],
    ["anon-b", "its container was removed"],
  ]);
});

it("saves the written paths below /etc and /tmp, apart from sockets and the system's own", async () => {
  const cluster = await start();
  const saved = ["/etc/letsencrypt", "/etc/ssl/shop", "/tmp/shop", "/var/tmp/shop"];
  const system = ["/etc", "/etc/localtime", "/etc/passwd", "/etc/ssl/certs/ca.crt", "/tmp"];
  const others = ["/tmp/.X11-unix/X0", "/tmp/db.sock", "/tmp/cache"];
  const lines = [...saved, ...system, ...others].map((path, i) => `Volume=${path}:/${i}`);
  await cluster.service("shop-app", lines.join("\n"), "VolumePolicy=/tmp/cache backup=none");
  await cluster.put("dataPlaces", "m2", { links: {}, moved: [], specialFiles: ["/tmp/db.sock"] });
  expect(plan(cluster)).toEqual(saved.map((path) => `${path} stop`));
  const { steps, consequences } = restore(cluster, backUp(cluster), { project: "shop" });
  expect([steps.map(({ name }) => name), consequences]).toEqual([saved, []]);
});

it("lists a read-only path with a reason, unless it is the system's or is saved", async () => {
  const cluster = await start();
  const system = ["/", "/etc/localtime", "/usr/share/zoneinfo", "/lib/modules", "/var/run/a.sock"];
  const lines = ["/srv/photos/", "/srv/shop/public", ...system]
    .map((path, index) => `Volume=${path}:/${index}:ro`)
    .join("\n");
  await cluster.service("shop-app", "Volume=/srv/shop:/data");
  await cluster.service("proxy-a", lines);
  await cluster.service("proxy-b", lines);
  expect(backupStatus(cluster).items.slice(1)).toMatchObject([
    { name: "/srv/shop", method: "stop" },
    {
      name: "/srv/photos",
      method: "none",
      units: ["proxy-a.service", "proxy-b.service"],
      reason: "containers only read it, and no mount gives it a backup method",
    },
  ]);
});

it("lists a share and a tmpfs with their reasons, and knows who writes to the share", async () => {
  const cluster = await start();
  const share = { name: "shop_films", destination: "/films", type: "nfs", device: "nas:/films" };
  const lines = [
    "Volume=cache:/cache\n[X-Compose]",
    `Share=${JSON.stringify(share)}`,
    'Tmpfs={"destination":"/cache","options":""}',
  ];
  await cluster.service("shop-app", lines.join("\n"));
  expect(
    backupStatus(cluster)
      .items.slice(1)
      .map(({ name, reason }) => [name, reason]),
  ).toEqual([
    ["cache", "it is a tmpfs"],
    ["share:shop_films", "it is on a file server, which needs its own backups"],
  ]);
  // An automatic update must not count such a service as one without data.
  const writers = new DataMap(cluster).overlapping({ name: "share:shop_films" });
  expect(writers).toMatchObject([{ unit: "shop-app.service", writable: true }]);
});

it("reads only relative paths from a snapshot's tag", () => {
  const excludes = excludesTag(["a b/c+d&e", "../up", "/etc", "a/./b"]);
  expect(excludesOf({ excludes })).toEqual(["a b/c+d&e"]);
});

describe("a local path in place", () => {
  async function withPaths(stagingFolder = "/srv/staging") {
    const cluster = await start();
    for (const [project, folder] of [
      ["shop", "/srv/shop"],
      ["staging", stagingFolder],
    ]) {
      const mounts = ["conf:/conf:ro", "data:/data", "db:/db"].map(
        (mount) => `Volume=${project}_${mount}`,
      );
      await cluster.service(`${project}-web`, mounts.join("\n"));
      await cluster.put("owner", `volume/${project}_db`, { project });
      for (const name of ["conf", "data"])
        await cluster.link(`${project}_${name}`, `${folder}/${name}`);
    }
    return cluster;
  }

  it("is saved without a pause if nothing writes to it", async () => {
    expect(plan(await withPaths()).slice(0, 2)).toEqual(["shop_conf live", "shop_data stop"]);
  });

  it.for([
    ["/srv/staging", ["staging_data", "staging_db"]],
    ["/srv/shop", ["staging_db"]],
  ])(
    "replaces neither configuration nor its source in a project in %s",
    async ([folder, names]) => {
      const cluster = await withPaths(folder);
      const { steps } = restore(cluster, backUp(cluster), { project: "shop", as: "staging" });
      expect(steps.map(({ name }) => name)).toEqual(names);
    },
  );

  it("returns to its path on another machine, unless that has other data there", async () => {
    const cluster = await withPaths();
    const snapshots = backUp(cluster);
    await cluster.unit("other", "Volume=/srv/shop/data:/data", "", "m3");
    await cluster.remove("machine", "m2");
    const request = { project: "shop", machine: "m3" };
    const { steps, notices } = planRestore(cluster, listItems(cluster), snapshots, request);
    expect(steps.flatMap(({ link }) => link ?? [])).toEqual(["/srv/shop/conf"]);
    expect(notices.warnings).toEqual([
      expect.stringContaining("is restored into the volume shop_data"),
    ]);
  });
});
