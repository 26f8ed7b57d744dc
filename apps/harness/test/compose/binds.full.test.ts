import {
  chmodSync,
  chownSync,
  mkdirSync,
  readFileSync,
  renameSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { splitPins } from "@flotilla/client/internal";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { shell } from "../pods/support.js";
import { run } from "../run.js";

let cluster: NetworkCluster;

const service = (volumes: string[], keys = {}) => ({
  image: BUSYBOX,
  command: ["sleep", "1000"],
  stop_signal: "SIGKILL",
  volumes,
  deploy: { update_config: { monitor: "2s" } },
  ...keys,
});

/** A project whose commands use a context, on the client or on a machine. */
function project(name: string, host: () => { enter: readonly string[] }, files = {}) {
  const app = {
    directory: writeFiles(cluster.root, files),
    path: (path: string) => join(app.directory, path),
    write: (model: object) => writeFileSync(app.path("compose.yaml"), JSON.stringify(model)),
    run(...args: string[]) {
      const [command, ...enter] = host().enter;
      const compose = ["compose", "-p", name, "-f", app.path("compose.yaml")];
      const env = cluster.remoteEnv();
      const all = [...enter, process.execPath, FLOTILLA, ...compose, ...args];
      return run(command, all, { env, timeoutMs: 300_000 });
    },
    async ok(...args: string[]) {
      const { code, stdout, stderr } = await app.run(...args);
      expect(code, stdout + stderr).toBe(0);
      return stdout + stderr;
    },
    sh: (one: string, script: string) => shell(cluster, `${name}-${one}@1`, script),
    machineOf: async (one: string) => (await cluster.machineOf(`${name}-${one}@1.service`)).name,
    pidOf: async (one: string) =>
      (await cluster.api.unit(`${name}-${one}@1.service`)).states[0].mainPid,
  };
  return app;
}

describe.runIf(canRunNetworkCluster).concurrent("bind mounts", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1 });
    await cluster.loadBusybox();
  }, 300_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("run a job again if it has a new file in place", async () => {
    const app = project("jobs", () => cluster.machines[1].host, { "sql/1.sql": "1\n" });
    const command = ["sh", "-c", "cat /sql/*.sql >>/data/applied; date >/sql/schema"];
    const migrate = service(["./sql:/sql", "./data:/data"], { command });
    const web = service(["./data:/data"], {
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    });
    app.write({ services: { migrate, web } });
    const applied = () => readFileSync(app.path("data/applied"), "utf8");
    await app.ok("up");
    writeFileSync(app.path("sql/2.sql"), "2\n");
    await app.ok("up");
    expect(applied()).toBe("1\n1\n2\n");
    // Nothing tells its own output from a file that was added during its run.
    await app.ok("up");
    expect(applied()).toBe("1\n1\n2\n1\n2\n");
    await app.ok("down", "-v");
  });

  it("are the machine's own paths if up runs on a machine", async () => {
    const app = project("here", () => cluster.machines[1].host, {
      "data/seed": "seed",
      "a.db": "a",
    });
    const exports = join(cluster.root, "exports");
    const writer = service(["./data:/data", "./a.db:/a.db", "./inbox:/inbox:ro"]);
    const reader = service(["./data/media:/media"]);
    app.write({ services: { writer, reader, exporter: service([`${exports}:/out`]) } });
    expect(await app.ok("up")).toContain(`${app.path("data")} on n2 is used in place`);
    for (const one of ["writer", "reader", "exporter"]) expect(await app.machineOf(one)).toBe("n2");
    writeFileSync(app.path("inbox/new"), "dropped");
    const script = "printf shared >/data/media/f; printf b >>/a.db; cat /data/seed /inbox/new";
    expect(await app.sh("writer", script)).toBe("seeddropped");
    expect(await app.sh("reader", "cat /media/f")).toBe("shared");
    expect(readFileSync(app.path("a.db"), "utf8")).toBe("ab");

    renameSync(app.directory, `${app.directory}-moved`);
    app.directory += "-moved";
    await app.ok("up");
    await app.sh("reader", "printf ' again' >>/media/f");
    expect(readFileSync(app.path("data/media/f"), "utf8")).toBe("shared again");

    expect(await cluster.ok("volume", "move", "here.bind.data", "n1")).toContain(
      `${app.path("data")} stays on n2`,
    );
    await waitFor("the links to be deleted", async () =>
      (await cluster.api.volumes.list()).every(
        ({ name, path }) => !(name.startsWith("here.") && path?.startsWith(app.directory)),
      ),
    );
    expect(await app.machineOf("writer")).toBe("n1");
    expect(await app.sh("writer", "cat /data/media/f /a.db")).toBe("shared againab");
    expect(readFileSync(app.path("data/seed"), "utf8") + readFileSync(app.path("a.db"))).toBe(
      "seedab",
    );
    await app.ok("down");
  });

  it("tie a service to a machine, which doctor says until its hint is followed", async () => {
    const app = project("tied", () => cluster.machines[1].host, { "a.conf": "1" });
    const mounts = ["./a.conf:/a.conf:ro"];
    const doctor = async () => (await cluster.flotilla("doctor")).stdout;
    const { name } = cluster.machines[1];
    app.write({ services: { web: service(mounts, { "x-flotilla": { machine: name } }) } });
    await app.ok("up");
    expect(await doctor()).not.toContain(app.path("a.conf"));
    writeFileSync(app.path("a.conf"), "2");
    expect(await app.ok("up")).toContain("changed: ./a.conf");

    const services = { web: service(mounts) };
    app.write({ services });
    await app.ok("up");
    expect(await doctor()).toContain(`set ${app.path("a.conf")} to upload in x-flotilla.binds`);

    services.web = service(mounts, { "x-flotilla": { machine: "n1" } });
    app.write({ services, "x-flotilla": { binds: { [app.path("a.conf")]: "upload" } } });
    await app.ok("up");
    expect([await app.machineOf("web"), await app.sh("web", "cat /a.conf")]).toEqual(["n1", "2"]);
    await app.ok("down");
  });

  it("keep their attributes, writes and sharing if up runs on another computer", async () => {
    const files = { "config/app.ini": "1", "static/a.css": "css", "key.pem": "key" };
    const app = project("far", () => cluster.client, files);
    mkdirSync(app.path("data"), { mode: 0o750 });
    for (const path of ["data", "config", "config/app.ini", "static", "key.pem"]) {
      chownSync(app.path(path), 1000, 1001);
    }
    for (const path of ["config/app.ini", "key.pem"]) chmodSync(app.path(path), 0o640);
    utimesSync(app.path("config/app.ini"), 1e9, 1e9);
    const shared = join(cluster.root, "shared");
    const mounts = ["./config:/app/config", "./static:/static", "./key.pem:/key.pem:ro"];
    const services = {
      app: service([...mounts, "./data:/etc/old", "./certs:/certs:ro"], { user: "1000" }),
      proxy: service(["./static:/srv:ro"]),
      giver: service([`${shared}:/out`]),
      taker: service([`${shared}/in:/in:ro`]),
    };
    app.write({ services });
    await app.ok("up");
    const stat = "stat -c '%u:%g %a' /etc/old /key.pem; stat -c '%u:%g %a %Y' /app/config/app.ini";
    expect(await app.sh("app", stat)).toBe(
      "1000:1001 750\n1000:1001 640\n1000:1001 640 1000000000",
    );
    await app.sh("app", "printf 2 >>/app/config/app.ini; printf built >/static/b.css");
    expect(await app.sh("proxy", "cat /srv/*")).toBe("cssbuilt");
    expect(await app.machineOf("taker")).toBe(await app.machineOf("giver"));

    utimesSync(app.path("config/app.ini"), 2e9, 2e9);
    expect(await app.ok("up")).toContain("is up to date");
    mkdirSync(app.path("certs"));
    writeFileSync(app.path("certs/a.pem"), "pem");
    await app.ok("down");
    await app.ok("up", "app");
    expect(await app.sh("app", "cat /app/config/app.ini /static/* /certs/*")).toBe("12cssbuiltpem");

    writeFileSync(app.path("config/app.ini"), "3");
    await app.ok("up", "app", "--accept", "overwritten-data:./config");
    expect(await app.sh("app", "cat /app/config/app.ini")).toBe("3");
    const [, previous] = /they are in (\S+)/.exec((await cluster.flotilla("doctor")).stdout);
    const { home } = await cluster.machineOf("far-app@1.service");
    expect(readFileSync(join(home, previous, "content/app.ini"), "utf8")).toBe("12");
    await app.ok("down");
  });

  it("go where the service's other volumes are, and a split stops nothing", async () => {
    const app = project("grow", () => cluster.machines[0].host, { "uploads/a.txt": "hello" });
    await cluster.ok("volume", "create", "store", "--machine", "n2");
    await cluster.ok("volume", "create", "apart", "--machine", "n1");
    expect(await cluster.ok("volume", "create", "free")).toBe("free\n");
    const volumes = {
      store: { external: true },
      apart: { external: true },
      free: { external: true },
    };
    const write = (...mounts: string[]) =>
      app.write({ services: { app: service(["store:/store", ...mounts]) }, volumes });
    write();
    await app.ok("up");
    write("./uploads:/uploads", "free:/free");
    expect(await app.ok("up")).toMatch(/pin +\.\/uploads .* kept on n2/);
    expect(await app.sh("app", "cat /uploads/a.txt")).toBe("hello");

    const pid = await app.pidOf("app");
    write("apart:/apart");
    const { code, stderr } = await app.run("up");
    expect([code, stderr]).toEqual([1, expect.stringContaining("hint: run flotilla volume move")]);
    const { source } = splitPins((await cluster.api.unit("grow-app@.service")).content);
    const content = source.replace("Volume=free:", "Volume=apart:");
    await expect(
      cluster.api.put("grow-app@.service", { content, desired: "inactive", replace: true }),
    ).rejects.toThrow(/volume store is on n2, but apart is on n1/);
    expect(await app.pidOf("app")).toBe(pid);
    await app.ok("down");
    await cluster.ok("volume", "rm", "free");
    await waitFor("the volume to be deleted", async () =>
      (await cluster.api.volumes.list()).every(({ name }) => name !== "free"),
    );
  });

  it("name once the anonymous volumes that tie a service", async () => {
    const app = project("anon", () => cluster.client, {
      Dockerfile: `FROM ${BUSYBOX}\nVOLUME /blog`,
    });
    const site = service(["/var/site"], { image: undefined, build: "." });
    app.write({ services: { site, kept: service(["/a"], { "x-flotilla": { sticky: true } }) } });
    const text = await app.ok("up");
    expect(text).toContain("site keeps /var/site in an anonymous volume");
    expect(text).toMatch(/site keeps \/var\/site, \/blog .*x-flotilla\.sticky/);
    expect(text).not.toContain("kept keeps");
    expect(await app.ok("up")).not.toContain("anonymous");
    await app.ok("down");
  });

  it("restores the volumes of one project to one machine", async () => {
    const machines = [];
    for (const name of ["old_db", "old.bind.uploads", "old_cache"]) {
      machines.push(
        (await cluster.api.volumes.restore(name, Readable.from([Buffer.alloc(1024)]))).machine,
      );
    }
    expect(new Set(machines).size).toBe(1);
  });
});
