import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";

const PHOTOS_MAX = 20_000;

const model = (version: number) => ({
  services: {
    photos: {
      image: BUSYBOX,
      init: true,
      command: "sleep 1d",
      restart: "always",
      environment: { VERSION: `${version}` },
      volumes: ["./library:/library"],
      deploy: { update_config: { monitor: "500ms" } },
    },
  },
});

it.runIf(canRunNetworkCluster)(
  "keeps the files that a host program adds during a rollback, also once the checkpoints are gone",
  { timeout: 300_000 * PATIENCE },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    await cluster.loadBusybox();
    const app = shellProject(cluster, "photos", model(1), { "library/first": "first\n" });
    const library = join(app.directory, "library");
    await app.ok("flotilla compose up -d");
    app.write(model(2));
    await app.ok("flotilla compose up -d --checkpoint");
    mkdirSync(join(library, "album"));
    writeFileSync(join(library, "album/second"), "second\n");

    const photos: string[] = [];
    const samba = setInterval(() => {
      if (photos.length === PHOTOS_MAX) return;
      const name = `photo-${photos.length}`;
      writeFileSync(join(library, name), name);
      photos.push(name);
    }, 5);
    const { code, stdout, stderr } = await app
      .run("flotilla compose rollback --data --yes")
      .finally(() => clearInterval(samba));
    expect(code, stderr).toBe(0);
    expect(stdout).toContain("The replaced data is kept as the checkpoint of revision 2");

    // Each photo is in the folder, in the path that the output names, or in the checkpoint.
    const named = stderr.match(/\/\S+\.before-restore-\w+/g) ?? [];
    const kept = named.flatMap((path) => readdirSync(path));
    const found = new Set([...kept, ...readdirSync(library)]);
    expect(found).not.toContain("album");
    await app.ok("flotilla compose rollback --data --yes 2");
    for (const name of readdirSync(library)) found.add(name);
    expect(photos.filter((name) => !found.has(name))).toEqual([]);

    await app.ok("flotilla compose down -v");
    expect(kept).not.toEqual([]);
    expect(named.flatMap((path) => readdirSync(path))).toEqual(kept);
    // The second rollback had no neighbour, so it has left nothing.
    const asides = readdirSync(app.directory).filter((name) => name.startsWith("library."));
    expect(asides.map((name) => join(app.directory, name))).toEqual(named);
  },
);
