import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";

const inside = (script: string) => `flotilla compose exec -T web sh -c '${script}'`;

it.runIf(canRunNetworkCluster)(
  "backs up a site's writes to its upload, and restores them under the present version",
  { timeout: 300_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    const web = {
      image: BUSYBOX,
      command: "sleep 1000",
      stop_signal: "SIGKILL",
      volumes: ["./html:/www", "./conf:/etc/app"],
    };
    const binds = { "./html": "upload", "./conf": "upload" };
    const files = { "html/index.html": "1", "conf/app.conf": "1", key: "secret" };
    const app = shellProject(
      cluster,
      "album",
      { services: { web }, "x-flotilla": { binds } },
      files,
    );

    await app.ok(`flotilla compose up; ${inside("printf p >/www/photo")}`);
    await app.ok('flotilla backup configure "$PWD/repository" --password-file key');
    const status = await app.ok("flotilla backup run; flotilla backup status");
    expect(status).toMatch(/etc-app.*its container has not written to/);

    await app.ok(`printf 2 >html/index.html; flotilla compose up; ${inside("rm /www/photo")}`);
    await app.ok("flotilla backup restore --project album");
    expect(await app.ok(inside("cat /www/index.html /www/photo"))).toBe("2p");

    // A restored copy still knows which files are the container's.
    await app.ok(`${inside("printf 3 >/www/index.html")}; printf 4 >html/index.html`);
    await app.ok("flotilla compose up --accept overwritten-data");
    expect(await app.ok(inside("cat /www/index.html /www/photo"))).toBe("4p");
    expect((await app.run("flotilla doctor")).stdout).toMatch(/they are in \S+replaced\./);
  },
);
