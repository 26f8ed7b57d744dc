import { mkdtempSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { anonymousName } from "@flotilla/internal/node";
import { afterAll, expect, it } from "vitest";
import { bind } from "../../../test/docker-container.js";
import type { Direction, Pair, Sides } from "../sides.js";
import { lastingPaths } from "./layer-files.js";
import { measureAnonymousVolumes, planVolumes } from "./plan-volumes.js";

const Mountpoint = mkdtempSync(`${tmpdir()}/flotilla-plan-volumes-`);
afterAll(() => rmdirSync(Mountpoint));
const UNIT = "shop-db@1.service";

/** Plans one container, whose volumes in Docker are given by destination. */
function plan(
  lines: string,
  mounts: Record<string, string>,
  { volume = {}, users = [] as object[], copies = [] as object[], direction = "from-docker" } = {},
) {
  const Mounts = Object.entries(mounts).map(([Destination, Name]) => ({
    Type: "volume",
    Name,
    Destination,
  }));
  const content = `[Container]\nImage=db\n${lines}\n`;
  const pair = { project: "shop", unit: UNIT, content, container: { Mounts } } as unknown as Pair;
  const docker = {
    info: async () => ({ DockerRootDir: "/var/lib/docker" }),
    volume: async (Name: string) => ({ Name, Driver: "local", Mountpoint, ...volume }),
    volumes: async () => [],
    containers: async () => users,
  };
  const findUnit = async () => ({ compose: { project: "blog" }, states: [] });
  const sides = { docker, machine: "m1", api: { findUnit, volumes: { list: async () => copies } } };
  return planVolumes(sides as unknown as Sides, direction as Direction, [pair], []);
}

it("moves named volumes and those of the image, but none that binds a path", async () => {
  const lines = "Volume=shop_db:/db/\nVolume=/mnt/films:/films\nVolume=shop.bind.conf:/conf";
  const mounts = { "/db": "shop_db", "/cache": "f00d", "/films": "films", "/conf": "conf" };
  const owner = { unit: UNIT, destination: "/cache" };
  expect(await plan(lines, mounts)).toMatchObject({
    volumes: [
      { name: "shop_db" },
      { dockerName: "f00d", name: anonymousName(UNIT, "/cache"), owner },
    ],
    remarks: [],
  });
});

it("links an external volume that binds a directory", async () => {
  const volume = { Options: { type: "none", o: "rw,bind", device: "/mnt/films" } };
  const { volumes } = await plan("Volume=films:/films", { "/films": "films" }, { volume });
  expect(volumes).toMatchObject([{ link: "/mnt/films", bytes: 0 }]);
});

const elsewhere = { name: "db", state: "ready", machine: "m2", machineName: "two" };

it.each([
  ["plugin rclone", { volume: { Driver: "rclone" } }],
  ["nfs mount", { volume: { Options: { type: "nfs", device: ":/export" } } }],
  ["used by backup", { users: [{ Name: "/backup", State: { Running: true }, Config: {} }] }],
  ["used by stopped.service", { copies: [{ ...elsewhere, units: ["stopped.service"] }] }],
  [
    "by its path",
    { users: [{ Name: "/ftp", State: {}, Mounts: [bind(`${Mountpoint}/a`, "/a")] }] },
  ],
  ["is on two", { direction: "to-docker", copies: [elsewhere] }],
  [
    "removed machine two",
    { direction: "to-docker", copies: [{ ...elsewhere, machineRemoved: true }] },
  ],
])("refuses a volume: %s", async (text, world) => {
  expect(await plan("Volume=db:/db", { "/db": "db" }, world)).toMatchObject({
    volumes: [],
    remarks: [{ refuses: true, message: expect.stringContaining(text) }],
  });
});

it("says that it replaces a volume of Flotilla", async () => {
  const { remarks } = await plan("Volume=db:/db", { "/db": "db" }, { copies: [elsewhere] });
  expect(remarks).toMatchObject([{ refuses: false, message: expect.stringContaining("replaces") }]);
});

it("does not copy back into a volume that the service no longer uses", async () => {
  const world = { direction: "to-docker", copies: [{ ...elsewhere, machine: "m1" }] };
  expect(await plan("Volume=db:/db", { "/db": "old" }, world)).toEqual({
    volumes: [],
    remarks: [],
  });
});

const cache = { ...elsewhere, name: anonymousName(UNIT, "/cache"), anonymous: true, units: [UNIT] };

it("goes back without an anonymous volume that stayed on a lost machine", async () => {
  const world = { direction: "to-docker", copies: [{ ...cache, machineRemoved: true }] };
  expect(await plan("", { "/cache": "f".repeat(64) }, world)).toEqual({ volumes: [], remarks: [] });
});

it("refuses an anonymous volume on another machine before Docker has its container", async () => {
  const sides = { machine: "m1", api: { volumes: { list: async () => [cache] } } };
  const { remarks } = await measureAnonymousVolumes(sides as unknown as Sides, "shop", [UNIT]);
  expect(remarks).toMatchObject([{ refuses: true, message: expect.stringContaining("is on two") }]);
});

it("names only the lasting files of a container's layer", () => {
  const paths = ["/app", "/app/site.db", "/app/app.pid", "/tmp", "/tmp/x", "/tmpl", "/mnt"];
  const changes = [...paths.map((Path) => ({ Path, Kind: 1 })), { Path: "/gone", Kind: 2 }];
  expect(lastingPaths(changes, ["/mnt/data"])).toEqual(["/app/site.db", "/tmpl"]);
});
