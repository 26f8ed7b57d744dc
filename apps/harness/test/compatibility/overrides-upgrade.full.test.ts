import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { hasRelease, releasedBuild } from "./release.js";

const web = {
  image: BUSYBOX,
  command: ["sh", "-c", '[ "$VERSION" != broken ] && exec sleep 9999'],
  environment: ["VERSION"],
  stop_signal: "SIGKILL",
  restart: "unless-stopped",
  volumes: [
    "./users.txt:/users.txt:ro",
    "./ui.yml:/ui.yml",
    "./conf:/etc/app:ro",
    "./access.log:/access.log:ro",
  ],
  deploy: { update_config: { monitor: "2s" } },
};
const FILES = { "users.txt": "guest ", "ui.yml": "light ", "conf/a.conf": "1" };
const SEEN = "flotilla compose exec -T web cat /users.txt /ui.yml /etc/app/a.conf";

it.runIf(hasRelease && canRunNetworkCluster)(
  "keeps the overrides of 0.5.0 in place, and reports the writes in their hidden copies",
  { timeout: 900_000 },
  async () => {
    const release = join(await releasedBuild("4d61a1c0"), "bin");
    const directory = mkdtempSync(join(tmpdir(), "flotilla-upgrade-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const bin = join(directory, "bin");
    symlinkSync(release, bin);
    const cluster = await startNetworkCluster({ machines: 1, bin, flags: ["--ingress=false"] });
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    const [machine] = cluster.machines;
    await cluster.buildBusybox();
    const app = shellProject(cluster, "site", { services: { web } }, FILES);
    const pid = async () => (await cluster.api.unit("site-web@1.service")).states[0].mainPid;

    // 0.5.0 has both faults: a failed up revives the first files, and a grown log blocks up.
    const old = `"${process.execPath}" "${release}/flotilla" compose`;
    await app.ok(`head -c 600000 /dev/urandom >access.log; ${old} up`);
    await app.ok(`printf 'anna ' >users.txt; printf 'dark ' >ui.yml; ! VERSION=broken ${old} up`);
    expect(await app.ok(SEEN)).toBe("guest light 1");
    await app.ok(`${old} exec -T web sh -c 'printf hidden >/ui.yml'`);
    const blocked = await app.run(`head -c 9000000 /dev/urandom >>access.log; ${old} up`);
    expect(blocked.stderr).toContain("cannot upload ./access.log");

    // Neither the new CLI, nor the update, nor an unchanged up afterwards restarts the container.
    const before = await pid();
    await app.ok("flotilla compose up");
    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    await machine.restartDaemon("SIGUSR2");
    await waitFor("the new flotillad", async () =>
      (await cluster.api.machines())[0].capabilities.includes("path-treatments"),
    );
    expect(await app.ok("flotilla compose up 2>&1")).toContain(
      "web has written ./ui.yml only to its upload",
    );
    expect(await pid()).toBe(before);

    await app.ok("mv users.txt away");
    expect((await cluster.flotilla("doctor")).stdout).toMatch(
      /users\.txt is gone .* an old upload/,
    );
    await app.ok("mv away users.txt");

    await app.ok("! VERSION=broken flotilla compose up");
    expect(await app.ok(SEEN)).toBe("anna dark 1");
    expect(await app.ok("sed -i s/anna/bob/ users.txt; flotilla compose up")).toMatch(
      /update +web/,
    );
    // The new container has linked volumes, and so no upload to fall back on.
    expect((await cluster.api.unit("site-web@.service")).content).not.toContain("Config=");
    expect(await app.ok("flotilla compose up")).toContain("is up to date");
    await app.ok(
      "printf 2 >conf/a.conf; VERSION=2 flotilla compose up; flotilla compose rollback 1",
    );
    expect(await app.ok(SEEN)).toBe("bob dark 2");

    app.write({ services: { web }, "x-flotilla": { binds: { "./users.txt": "upload" } } });
    await app.ok("flotilla compose up; printf 'carl ' >users.txt");
    expect(await app.ok(SEEN)).toBe("bob dark 2");

    // Without its units, the project gets linked volumes for the same paths.
    await app.ok("flotilla compose down; flotilla compose up; printf 'blue ' >ui.yml");
    expect(await app.ok(SEEN)).toBe("carl blue 2");
    const [, copy] = /it has written to (\S+)/.exec((await cluster.flotilla("doctor")).stdout);
    expect((await machine.exec("cat", copy)).stdout).toBe("hidden");
  },
);
