import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dockerUnavailable, TestDocker } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { packPath } from "../src/build/context/index.js";
import { digestOf } from "../src/oci/digest.js";
import { directory, file, stream, symlink, tar } from "./support/images.js";
import { useScratch } from "./support/stores.js";

const scratch = useScratch();

it.skipIf(dockerUnavailable())("keeps the base's directories and links in Docker", async () => {
  const [store, folder, archive] = [await scratch.open(), scratch.path(), scratch.path()];
  const content = randomBytes(3 << 20);
  mkdirSync(folder);
  writeFileSync(`${folder}/data`, content);
  const base = [
    ...["bin", "home", "usr", "usr/lib"].map((path) => directory(path)),
    file("bin/busybox", readFileSync("/bin/busybox"), { mode: 0o755 }),
    directory("home/node", { uid: 1000, gid: 1000, mode: 0o750 }),
    symlink("lib", "usr/lib"),
  ];
  const layers = [await store.createLayer(stream(tar(base)))];
  for (const name of ["home/node/app", "lib/app"]) {
    layers.push(await store.createLayer(packPath(folder, { name, reproducible: true })));
  }
  await store.createImage({ layers, tags: ["localhost/app:1"] });
  await store.saveToFile(["localhost/app:1"], archive);

  await using docker = await TestDocker.start();
  await docker.run(["load", "--input", archive]);
  const inside = (...command) =>
    docker.run(["run", "--rm", "--network=none", "localhost/app:1", "/bin/busybox", ...command]);
  expect((await inside("stat", "-c", "%u %a %F", "/home/node", "/lib")).trim().split("\n")).toEqual(
    ["1000 750 directory", "0 777 symbolic link"],
  );
  expect(await inside("sha256sum", "/usr/lib/app/data")).toContain(digestOf(content).slice(7));
});
