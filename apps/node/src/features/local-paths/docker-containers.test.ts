import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { afterAll, expect, it } from "vitest";
import { pathWrittenBy, runningInDocker, volumesInDocker } from "./docker-containers.js";

const root = mkdtempSync(`${tmpdir()}/flotilla-docker-writers-`);
afterAll(() => rmSync(root, { recursive: true }));

it("lists writable mounts, but never connects to the socket of a stopped Docker", async () => {
  const Mounts = [
    { Source: "/srv/a", RW: true },
    { Source: "/srv/b", RW: false },
  ];
  const listed = {
    Names: ["/shop-db-1"],
    Labels: { "com.docker.compose.project": "shop", "com.docker.compose.oneoff": "False" },
    Mounts,
  };
  // It has the label from its image.
  const plain = { Names: ["/plain"], Labels: { "com.docker.compose.project": "shop" }, Mounts: [] };
  let connections = 0;
  await using server = createServer((_, response) => response.end(JSON.stringify([listed, plain])));
  server.on("connection", () => connections++);
  await once(server.listen(`${root}/docker.sock`), "listening");

  expect(await runningInDocker(root)).toEqual([]);
  expect(connections).toBe(0);

  writeFileSync(`${root}/docker.pid`, String(process.pid));
  expect(await runningInDocker(root)).toEqual([
    { name: "shop-db-1", project: "shop", mounts: [{ source: "/srv/a" }] },
    { name: "plain", project: undefined, mounts: [] },
  ]);
});

it("finds the volumes of a Docker that does not run", async () => {
  mkdirSync(`${root}/stopped/volumes/game_world`, { recursive: true });
  expect(await volumesInDocker(`${root}/stopped`, `${root}/stopped`)).toEqual(["game_world"]);
  expect(await volumesInDocker(`${root}/absent`, `${root}/absent`)).toEqual([]);
});

it("finds paths that overlap a mount, also through links", async () => {
  for (const path of ["data/db", "data2"]) mkdirSync(`${root}/${path}`, { recursive: true });
  symlinkSync("data", `${root}/link`);
  const mounts = [`${root}/data`, "/dev/null", "/"].map((source) => ({ source }));
  const container = { name: "shop-db-1", project: "shop", mounts };

  for (const path of [root, `${root}/data`, `${root}/link/db`]) {
    expect(await pathWrittenBy(container, [path])).toBe(path);
  }
  const others = [`${root}/data2`, `${root}/missing`, "/dev/null"];
  expect(await pathWrittenBy(container, others)).toBeUndefined();
});
