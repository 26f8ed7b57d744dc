import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { runIn } from "../observe.js";
import { canBackUp, passwordFile } from "./support.js";

/** Paths below /tmp do not count as data. */
const OWN_PATHS = "mount -t tmpfs tmpfs /mnt; mount -t tmpfs tmpfs /etc/opt";

const idle = (volumes: unknown[], more = {}) => ({
  image: BUSYBOX,
  init: true,
  command: "sleep 100000",
  volumes,
  ...more,
});
const bind = (source: string, target: string, backup: unknown) => ({
  type: "bind",
  source,
  target,
  bind: { create_host_path: true },
  "x-flotilla": { backup },
});

describe.runIf(canBackUp)("data that is compared by place", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  const projects = {};
  const deploy = async (name: string, model: object, files = {}) => {
    projects[name] = shellProject(cluster, name, model, files);
    await projects[name].ok("flotilla compose up -d");
    return projects[name];
  };
  const sh = (script: string) => projects.shop.ok(script);
  /** Only the machine has its own /mnt and /etc/opt. */
  const onMachine = async (script: string, machine = cluster.machines[0]) => {
    const { code, stdout, stderr } = await machine.exec("sh", "-ec", script);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  const pidOf = async (unit: string) =>
    (await cluster.api.states()).find(({ name }) => name === `${unit}@1.service`)?.mainPid;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await onMachine(OWN_PATHS);
    await cluster.loadBusybox();
    const files = ["photo", "db/table", "cache/entry", "logs/line", "public/page"];
    await deploy(
      "shop",
      {
        services: {
          app: idle(["./data:/data", bind("./data/cache", "/cache", false)]),
          db: idle([
            bind("./data/db", "/db", { method: "dump", command: "echo rows" }),
            bind("./data/logs", "/logs", "live"),
          ]),
        },
      },
      Object.fromEntries(files.map((name) => [`data/${name}`, "one\n"])),
    );
    await onMachine("mkdir -p /mnt/stacks/uploads /mnt/stacks/later /etc/opt/app /etc/opt/other");
    await onMachine(
      "echo one | tee /mnt/stacks/note /mnt/stacks/uploads/a /mnt/stacks/later/a /etc/opt/app/key",
    );
    await deploy("files", { services: { browser: idle(["/mnt/stacks:/srv"]) } });
    const blog = ["/mnt/stacks/uploads:/uploads", "/anonymous", "/etc/opt/other:/other"];
    const command = "sh -c 'test -e /anonymous/a || echo one >/anonymous/a; exec sleep 100000'";
    await deploy("blog", {
      services: { app: idle([...blog, bind("/etc/opt/app", "/keys", "stop")], { command }) },
    });
    // `slow` ignores SIGTERM, so `fast` starts again long before the restored files are in place.
    const slow = idle(["./data:/data"], { init: false, stop_grace_period: "3s" });
    await deploy(
      "notes",
      { services: { fast: idle(["./data:/data"]), slow } },
      { "data/a": "one\n" },
    );
    await deploy("cache", {
      services: { db: idle(["/data"], { command: command.replaceAll("anonymous", "data") }) },
    });
    await waitFor("the anonymous volumes to have files", async () => {
      const { items } = await cluster.api.backups.status();
      return items.some(({ name }) => name.startsWith("anon-blog"));
    });
    const options = ["--password-file", passwordFile(cluster), "--schedule=yearly"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...options);
    await cluster.ok("backup", "run");
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("applies the backup setting of an inner path only to that path", async () => {
    const others = "data/db/table data/cache/entry data/logs/line";
    await sh(
      `rm -f data/photo; echo two | tee ${others}; flotilla backup restore --project shop --accept not-restored`,
    );
    expect(await sh(`cat data/photo ${others}`)).toBe("one\ntwo\ntwo\none\n");
    expect(await sh("flotilla backup dump shop.bind.data")).toBe("rows\n");
    expect(await sh('flotilla backup dump "$PWD/data"')).toBe("rows\n");
  });

  it("restores a project's path inside another project's mount, and nothing of that one", async () => {
    await onMachine("echo two | tee /mnt/stacks/note /mnt/stacks/uploads/a");
    const { stderr } = await projects.blog.run("flotilla backup restore --project blog");
    expect(await onMachine("cat /mnt/stacks/uploads/a /mnt/stacks/note"), stderr).toBe(
      "one\ntwo\n",
    );
    expect(stderr).toContain("files-browser@1.service of project files mounts /mnt/stacks");
    await onMachine("echo three >/mnt/stacks/uploads/a");
    await cluster.ok("backup", "restore", "--project", "files");
    expect(await onMachine("cat /mnt/stacks/uploads/a /mnt/stacks/note")).toBe("three\none\n");
  });

  it("restores a path from a backup that has it only as a part of the directory around it", async () => {
    await deploy("later", { services: { app: idle(["/mnt/stacks/later:/data"]) } });
    await onMachine("echo two | tee /mnt/stacks/note /mnt/stacks/later/a");
    await sh("flotilla backup restore --project later");
    expect(await onMachine("cat /mnt/stacks/later/a /mnt/stacks/note")).toBe("one\ntwo\n");
  });

  it("restores a directory that is used in place, or one file of it, by its path", async () => {
    const { ok } = projects.notes;
    expect(await ok('rm data/a; flotilla backup restore "$PWD/data" >&2; cat data/a')).toBe(
      "one\n",
    );
    await sh(
      'echo two | tee data/photo data/public/page; flotilla backup restore "$PWD/data/public/page"',
    );
    expect(await sh("cat data/public/page data/photo")).toBe("one\ntwo\n");
  });

  it("lists the files of a backup, and prints one", async () => {
    const listed = JSON.parse(await sh("flotilla backup files shop.bind.data -o json"));
    expect(listed.flatMap(({ path, type }) => (type === "file" ? path : [])).sort()).toEqual(
      ["logs/line", "photo", "public/page"].map((name) => `shop.bind.data/${name}`),
    );
    expect(await sh('flotilla backup cat "$PWD/data/logs/line"')).toBe("one\n");
    const { stderr } = await projects.shop.run("flotilla backup cat /mnt/stacks/none");
    expect(stderr).toContain("the backup has no /mnt/stacks/none");
  });

  it("saves each piece of data, or lists it with a reason", async () => {
    const { items } = await cluster.api.backups.status();
    const item = (start: string) => items.find(({ name }) => name.startsWith(start));
    expect(item("anon-cache")?.lastBackupAt).toBeDefined();
    expect(item("/etc/opt/app")?.lastBackupAt).toBeDefined();
    expect(item("/etc/opt/other")?.lastBackupAt).toBeDefined();
  });

  it("keeps the containers of a deleted directory running through its restore", async () => {
    const { ok } = projects.notes;
    await ok("rm -r data; flotilla backup restore --project notes");
    const states = await waitFor("the containers to start or fail", async () => {
      const own = (await cluster.api.states()).filter(({ name }) => name.startsWith("notes-"));
      return own.every(({ active }) => active === "active" || active === "failed") && own;
    });
    expect(states.map(({ active }) => active)).toEqual(["active", "active"]);
    expect(await ok("flotilla compose exec -T fast cat /data/a")).toBe("one\n");
  });

  it("names and restarts another project's reader in a rollback with data", async () => {
    const site = await deploy(
      "site",
      { services: { app: idle(["./data:/data"]) } },
      { "data/public/a": "one\n" },
    );
    await deploy("proxy", {
      services: { web: idle([`${site.directory}/data/public:/www:ro`]) },
    });
    const before = await pidOf("proxy-web");
    await site.ok("flotilla compose up -d --checkpoint; echo two >data/public/a");
    expect(await pidOf("proxy-web")).toBe(before);
    const { stderr } = await site.run("flotilla compose rollback --data --yes");
    expect(stderr).toContain("proxy-web@1.service of project proxy");
    const read = () => runIn(cluster.api, "proxy-web@1", "cat /www/a");
    await expect.poll(read, { timeout: 60_000 }).toBe("one\n");
  });

  it("refuses a copy that mounts data which another project writes, until that is granted", async () => {
    await deploy("db", {
      services: { redis: idle(["sockets:/sockets"]) },
      volumes: { sockets: {} },
    });
    const volumes = { sockets: { external: true, name: "db_sockets" } };
    const client = await deploy("client", {
      services: { app: idle(["sockets:/sockets"]) },
      volumes,
    });
    const copy = "flotilla compose -p client-try up -d --from client";
    const { code, stderr } = await client.run(copy);
    expect(code, stderr).toBe(1);
    const [, create, grant] =
      /(flotilla project create \S+), then (flotilla project grant .*)/.exec(stderr);
    await client.ok(`${create}; ${grant}; ${copy}`);
  });

  it("refuses a second project in a folder that was renamed", async () => {
    const { ok, run, directory } = await deploy("photos", {
      services: { db: idle(["./album/data:/data"]) },
    });
    const up = `cd ${directory}/renamed; flotilla compose -p renamed up -d`;
    await ok("mv album renamed; sed s,album/,, compose.yaml >renamed/compose.yaml");
    const { code, stderr } = await run(up);
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining("project photos keeps its data there"),
    ]);
    await ok(`flotilla compose -p photos down; ${up}`);
  });

  it("neither fails a backup nor reports an error for an application that was deleted", async () => {
    const { ok } = await deploy("old", { services: { app: idle(["./data:/data"]) } });
    await ok("flotilla compose down -v; rm -r data");
    const { code, stderr } = await cluster.flotilla("backup", "run");
    expect([code, stderr]).toEqual([
      0,
      expect.stringContaining("flotilla volume rm old.bind.data"),
    ]);
    expect((await cluster.flotilla("doctor")).stdout).not.toContain("old.bind.data");
  });

  it("puts the parts together on a restored cluster, and names what it lacks", async () => {
    const [first] = await cluster.api.backups.list();
    const machine = await cluster.addMachine("new");
    await onMachine(OWN_PATHS, machine);
    await cluster.machines[0].powerOff();
    const from = ["--restore-from", join(cluster.root, "repository"), "--backup", first.id];
    await machine.init(...from, "--password-file", passwordFile(cluster));
    const volume = `${machine.data}/volumes/shop.bind.data/*`;
    const files = `${volume}/photo ${volume}/logs/line /mnt/stacks/note /mnt/stacks/uploads/a`;
    expect(await onMachine(`cat ${files} /etc/opt/app/key`, machine)).toBe("one\n".repeat(5));
    // The machines share the project's folder, so the database's files have survived.
    expect(machine.daemon.output()).toContain(
      "data/db has files on this machine, and is used as it is. Its backup is a dump",
    );
    expect(machine.daemon.output()).toContain("Restoring /etc/opt/other from");
  });
});
