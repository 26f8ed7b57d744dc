import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { ONLY_WAITS } from "../support.js";
import { shellProject } from "./project.js";

let cluster: NetworkCluster;

/** Its program ends at once if BROKEN is set. */
const model = (name: string, binds = {}) => ({
  services: {
    web: {
      image: BUSYBOX,
      container_name: name,
      command: ["sh", "-c", '[ -z "$BROKEN" ] && exec sleep 1000'],
      environment: ["BROKEN"],
      stop_signal: "SIGKILL",
      restart: "on-failure:2",
      volumes: ["./app.conf:/etc/app.conf:ro", "./rules:/etc/rules:ro", "./ui.yml:/etc/ui.yml"],
      deploy: { update_config: { monitor: "500ms" } },
    },
  },
  "x-flotilla": { binds },
});
const FILES = { "app.conf": "1", "rules/a": "a", "ui.yml": "light" };
const SEEN = "flotilla compose exec -T web sh -c 'cat /etc/app.conf /etc/rules/* /etc/ui.yml'";
const inside = (script: string) => `flotilla compose exec -T web sh -c '${script}'`;
const mounting = (volume: string) => {
  const { image, command, stop_signal, deploy } = model("").services.web;
  return { services: { web: { image, command, stop_signal, deploy, volumes: [volume] } } };
};

describe.runIf(canRunNetworkCluster).concurrent("local paths of a cluster with one machine", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("is mounted in place, and no failed up or rollback brings an old copy back", async () => {
    const app = shellProject(cluster, "live", model("live"), FILES);
    await app.ok("flotilla compose up");
    await app.ok("printf 2 >app.conf; printf b >rules/b");
    await app.ok("flotilla compose exec -T web sh -c 'printf dark >/etc/ui.yml'");
    expect([await app.ok(SEEN), app.read("ui.yml")]).toEqual(["2abdark", "dark"]);
    // A copy onto a mounted file would detach it.
    const copied = await app.run("flotilla compose cp app.conf web:/etc/ui.yml");
    expect(copied).toMatchObject({ code: 1, stderr: expect.stringContaining("a mounted file") });
    await app.ok("flotilla compose cp app.conf web:/ui.yml");
    // These are more restarts than on-failure:2 allows.
    const restarts = await app.run("for i in 1 2 3; do flotilla docker restart live; done");
    expect(restarts).toEqual({ code: 0, stdout: "live\n".repeat(3), stderr: ONLY_WAITS });

    await app.ok("! BROKEN=1 flotilla compose up");
    expect(await app.ok(SEEN)).toBe("2abdark");

    // sed renames a new file to the path, as many editors do.
    const updated = await app.ok("sed -i s/2/3/ app.conf; flotilla compose up");
    expect(updated).toMatch(/update +web +changed: \.\/app\.conf/);
    await app.ok("flotilla compose rollback 1");
    expect(await app.ok(SEEN)).toBe("3abdark");
    await app.ok("flotilla compose down");
  });

  it("may grow beyond the limit for uploads, which recreates nothing", async () => {
    const app = shellProject(cluster, "log", model("log"), {
      ...FILES,
      "app.conf": "x".repeat(1e6),
    });
    await app.ok("flotilla compose up; head -c 9000000 /dev/urandom >>app.conf");
    expect(await app.ok("flotilla compose up")).toContain("is up to date");
    await app.ok("flotilla compose down");
  });

  it("moves between a pinned copy and its path with its data, and keeps what it replaces", async () => {
    const all = (setting: string) =>
      model("moved", { "./app.conf": setting, "./rules": setting, "./ui.yml": setting });
    const app = shellProject(cluster, "moved", all("pin"), FILES);
    await app.ok(
      "flotilla compose up; flotilla compose exec -T web sh -c 'printf dark >/etc/ui.yml'",
    );

    app.write(all("in-place"));
    const output = await app.ok("printf 2 >app.conf; rm -r rules; flotilla compose up 2>&1");
    const [, kept] = /what it had before is in (\S+)/.exec(output);
    expect(await app.ok(`cat ${kept} rules/a ui.yml`)).toBe("lightadark");
    await app.ok(/flotilla volume rm \S+/.exec(output)[0]);
    expect(await app.ok(`printf b >rules/b; ${SEEN}`)).toBe("2abdark");

    app.write(all("pin"));
    await app.ok("flotilla compose up; printf 3 | tee app.conf rules/a ui.yml");
    expect(await app.ok(SEEN)).toBe("2abdark");
    await app.ok("flotilla compose down");
  });

  it("includes a directory that only a volume's driver_opts bind", async () => {
    const { web } = model("bound").services;
    const driver_opts = { type: "none", o: "bind", device: "./data" };
    const bound = {
      services: { web: { ...web, command: "sleep 1000", volumes: ["data:/data"] } },
      volumes: { data: { driver: "local", driver_opts } },
    };
    const app = shellProject(cluster, "bound", bound, { "data/a": "old" });
    await app.ok("flotilla compose up; flotilla compose exec -T web sh -c 'printf new >/data/a'");
    const one = "printf run >/data/b; cat /other/b";
    expect(await app.ok(`flotilla compose run --rm -T -v ./data:/other web sh -c '${one}'`)).toBe(
      "run",
    );
    await app.ok("flotilla compose down -v");
    expect(app.read("data/a")).toBe("new");
  });

  it("gets what run has written to its upload, and runs a job that up names", async () => {
    const { web } = model("edited").services;
    const volumes = ["./site:/site", "./site/data:/data"];
    const command = ["sh", "-c", "printf x >>/data/runs"];
    const job = { image: BUSYBOX, command, volumes: [volumes[1]], "x-flotilla": { job: true } };
    const edited = {
      services: { web: { ...web, volumes }, job },
      "x-flotilla": { binds: { "./site": "upload", "./site/data": "pin" } },
    };
    const files = { "site/old": "", "site/data/seed": "s", "site/.git/HEAD": "" };
    const app = shellProject(cluster, "edited", edited, files);
    await app.ok("flotilla compose up; flotilla compose up; flotilla compose up job");

    const edit = "rm /site/old; ls -A /site >/site/new; cat /site/data/runs";
    expect(await app.ok(`flotilla compose run --rm -T web sh -ec '${edit}'`)).toBe("xx");
    expect(await app.ok("ls -A site site/data; cat site/new")).toBe(
      "site:\n.git\ndata\nnew\n\nsite/data:\nseed\ndata\nnew\n",
    );
    const detached = await app.run("flotilla compose run -d web true");
    expect(detached.stderr).toContain("--accept writes-not-returned:./site");
    await app.ok("flotilla compose down");
  });

  it("stays an upload if it was one, until x-flotilla.binds switches it", async () => {
    const app = shellProject(cluster, "kept", model("kept", { "./app.conf": "upload" }), FILES);
    await app.ok("flotilla compose up");
    app.write(model("kept"));
    await app.ok("flotilla compose down; flotilla compose up; printf 2 >app.conf");
    expect(await app.ok(SEEN)).toBe("1alight");

    app.write(model("kept", { "./app.conf": "in-place" }));
    await app.ok("printf 1 >app.conf; flotilla compose up; printf 2 >app.conf");
    expect(await app.ok(SEEN)).toBe("2alight");
    const { stderr } = await app.run("rm app.conf; flotilla compose up");
    expect(stderr).toContain("cannot mount ./app.conf: the file");
    await app.ok("flotilla compose down");
  });

  it("is not switched while only its upload has what the container wrote", async () => {
    const uploaded = { "./ui.yml": "upload", "./themes": "upload" };
    const withThemes = (binds: object) => {
      const { services, ...rest } = model("saved", binds);
      const volumes = [...services.web.volumes, "./themes:/etc/themes"];
      return { ...rest, services: { web: { ...services.web, volumes } } };
    };
    const app = shellProject(cluster, "saved", withThemes(uploaded), { ...FILES, "themes/a": "a" });
    const save = "printf dark >/etc/ui.yml; printf b >/etc/themes/b";
    await app.ok(`flotilla compose up; flotilla compose exec -T web sh -c '${save}'`);
    app.write(withThemes({ "./ui.yml": "in-place", "./themes": "in-place" }));
    const { code, stderr } = await app.run("flotilla compose up");
    expect(code).toBe(1);
    expect(stderr).toContain("web has written ./ui.yml only to its upload on n1");
    expect(stderr).toContain("web has written ./themes/b only to its upload on n1");

    await app.ok(/flotilla compose stop \w+/.exec(stderr)[0]);
    const [keep] = /cp -aT \S+ \S+ui\.yml/.exec(stderr);
    const followed = await cluster.machines[0].exec("sh", "-ec", keep);
    expect(followed).toMatchObject({ code: 0 });
    await app.ok("flotilla compose up --accept abandoned-data:./themes");
    expect([await app.ok(SEEN), await app.ok("ls themes")]).toEqual(["1adark", "a\n"]);
    await app.ok("flotilla compose down");
  });

  it("keeps a site's writes to its upload through edits, and refuses to overwrite one", async () => {
    const options = { isRemote: true, isLimited: true };
    const app = shellProject(
      cluster,
      "blog",
      mounting("./html:/www"),
      { "html/index.html": "1" },
      options,
    );
    await app.ok(
      `flotilla compose up; ${inside("mkdir /www/uploads; printf p >/www/uploads/photo")}`,
    );

    app.write(mounting("./site:/www"));
    await app.ok("mv html site; printf 2 >site/index.html; flotilla compose up");
    const show = "cat /www/index.html /www/uploads/photo";
    expect(await app.ok(inside(`${show}; printf 3 >/www/index.html`))).toBe("2p");

    const { stderr } = await app.run("printf 4 >site/index.html; flotilla compose up");
    expect(stderr).toContain("--accept overwritten-data:./site");
    const [fetch] = /flotilla compose cp [^;]+/.exec(stderr);
    await app.ok(`${fetch}; mv site/index.html.written site/index.html`);
    await app.ok("flotilla compose down; flotilla compose up");
    expect(await app.ok(inside(show))).toBe("3p");
    await app.ok("flotilla compose down");
  });

  it("lets a pinned copy follow its renamed directory, and refuses an edit that it lacks", async () => {
    const files = { "data/rows": "stale", "data/app.ini": "1" };
    const app = shellProject(cluster, "shop", mounting("./data:/data"), files, { isRemote: true });
    await app.ok(`flotilla compose up; ${inside("printf new >/data/rows")}`);

    app.write(mounting("./storage:/data"));
    const twoCopies = await app.run("cp -r data storage; flotilla compose up");
    expect(twoCopies.stderr).toContain("--accept abandoned-data:./storage");
    expect(await app.ok("rm -r data; flotilla compose up")).toContain("is up to date");

    const { stderr } = await app.run("printf 2 >storage/app.ini; flotilla compose up");
    expect(stderr).toContain("--accept unapplied-edit:./storage");
    await app.ok(/flotilla compose cp [^,]+/.exec(stderr)[0]);
    await app.ok("flotilla compose down; flotilla compose up");
    expect(await app.ok(inside("cat /data/rows /data/app.ini"))).toBe("new2");
    await app.ok("flotilla compose down");
  });
});
