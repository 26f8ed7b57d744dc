import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { underSteadyLoad } from "../backups/steady-load.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { assemblePrograms, TRAEFIK } from "../docker-api/clients.js";
import { READ_ONLY } from "../docker-api/socket.js";
import { settled } from "../standby/support.js";
import { COMPOSE, canRunShop, LIMIT_MS, ShopSite } from "./shop-site.js";

/** The only replica of `notes` is behind ingress, and the two of `blog` are behind Traefik. */
const NOTES = "http://notes.test/page";
const BLOG = "http://blog.test:8080/page";
const FILES = { "www/page": "ok\n", "data/rows": "seed\n", "state.db": "", "notes.conf": "old\n" };
/** Prints all that a copy or a rewrite of the paths in place would change. */
const DESCRIBE_FILES = `find www data state.db notes.conf -printf '%p %i %m %U:%G %s %T@ %C@\\n' | sort
  cat data/rows state.db notes.conf`;

const shop = new ShopSite();
/** A project whose directory is on the first machine. */
let home: ReturnType<typeof shellProject>;
let traefikMounts: string[];
let firstBackup: { id: string; orders: string[] };
let releasedProcesses: string[];
let releasedFiles: string;
/** The machines of the shop's volume and of its standby. */
let releasedCopies: string[];

/** Returns the mounts with Traefik's program and settings. */
function installTraefik(directory: string): string[] {
  const mounts = assemblePrograms(directory, { traefik: TRAEFIK });

  // Otherwise Traefik generates an RSA key for each change, which outlasts a drain on a busy machine.
  const request = "req -x509 -newkey ed25519 -nodes -subj /CN=default -keyout tls.key -out tls.crt";
  execFileSync("openssl", request.split(" "), { cwd: join(directory, "usr"), stdio: "pipe" });
  const defaultCertificate = { certFile: "/usr/tls.crt", keyFile: "/usr/tls.key" };
  const settings = { tls: { stores: { default: { defaultCertificate } } } };
  writeFileSync(join(directory, "usr/tls.yaml"), JSON.stringify(settings));
  return mounts;
}

function homeModel({ notes = "1", blog = "1" } = {}) {
  const flags = [
    "--entrypoints.web.address=:80",
    "--providers.docker.exposedbydefault=false",
    "--providers.file.filename=/usr/tls.yaml",
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
  ];
  const healthcheck = { test: "wget -qO- localhost/page", interval: "2s" };
  const services = {
    traefik: script(`exec /usr/bin/traefik ${flags.join(" ")}`, {
      volumes: [...traefikMounts, READ_ONLY],
      ports: ["8080:80"],
      "x-flotilla": { machine: "n1" },
    }),
    blog: script("echo ok >/etc/page; exec httpd -f -h /etc", {
      environment: { VERSION: blog },
      expose: [80],
      restart: "always",
      deploy: { replicas: 2 },
      // httpd serves until it is killed, which gives Traefik on a busy machine more time.
      stop_grace_period: `${3 * PATIENCE}s`,
      healthcheck,
      labels: { "traefik.enable": "true", "traefik.http.routers.blog.rule": "Host(`blog.test`)" },
    }),
    notes: script("exec httpd -f -h /www", {
      environment: { VERSION: notes },
      volumes: [
        "./www:/www:ro",
        "./data:/data",
        "./state.db:/state.db",
        "./notes.conf:/notes.conf:ro",
      ],
      healthcheck,
      "x-flotilla": { ingress: "notes.test 80 tls=off" },
    }),
  };
  return { services };
}

const inNotes = (command: string) => home.ok(`flotilla compose exec -T notes sh -ec '${command}'`);

/** Requests the shop, the notes and the blog before, during and after `work`. No request may fail. */
async function withoutFailedRequest(work: () => Promise<unknown>): Promise<void> {
  const { cluster } = shop;
  // This proxy is not on the container's machine.
  const [, second] = cluster.machines;
  const notes = () => underSteadyLoad(cluster, NOTES, () => shop.whileOrdering(work), second);
  const blog = await underSteadyLoad(cluster, BLOG, notes);
  expect({ blog: blog.failures, notes: blog.result.failures }).toEqual({ blog: [], notes: [] });
}

const canRun = canRunShop && existsSync(TRAEFIK);

// The cases build on each other.
describe.runIf(canRun)(
  "two projects on three machines of the last release",
  { timeout: LIMIT_MS },
  () => {
    beforeAll(async () => {
      await shop.start();
      const { cluster, installed } = shop;
      await cluster.buildBusybox(join(installed, "bin"));
      traefikMounts = installTraefik(join(cluster.root, "traefik"));
      home = shellProject(cluster, "home", homeModel(), FILES);
      const released = `"${process.execPath}" "${installed}/bin/flotilla" compose`;
      const write = (text: string) =>
        home.ok(`${released} exec -T notes sh -c 'echo ${text} | tee /data/rows /state.db'`);
      await home.ok(`${released} up`);

      await write("backed-up");
      firstBackup = await shop.firstBackup();
      await write("current");
      releasedFiles = await home.ok(DESCRIBE_FILES);
      expect(releasedFiles).toContain("current\ncurrent\nold\n");

      const { primary, second } = await settled(cluster, "shop_data");
      releasedCopies = [primary.name, second.name];
      releasedProcesses = await shop.processes();
      expect(releasedProcesses.map((line) => line.replace(/[@.].*/, ""))).toEqual([
        ...Array(3).fill("flotilla-ingress"),
        ...["home-blog", "home-blog", "home-notes", "home-traefik"],
        ...["shop-db", "shop-web", "shop-web", "shop-worker", "shop-worker"],
      ]);
      shop.installNewCli();
    }, LIMIT_MS);

    afterAll(() => shop[Symbol.asyncDispose]());

    it("are updated by `update apply` with no restarted container and no failed request", async () => {
      const configurations = await shop.proxyConfigurations();
      await withoutFailedRequest(() => shop.update());

      expect(await shop.processes()).toEqual(releasedProcesses);
      expect(await shop.proxyConfigurations()).toEqual(configurations);
      expect(await home.ok(DESCRIBE_FILES)).toBe(releasedFiles);
      await shop.expectRows(shop.orders);
    });

    it("are left alone by an unchanged `up` and by a backup", async () => {
      await withoutFailedRequest(async () => {
        expect(await shop.flotilla(...COMPOSE, "up")).toContain("Project shop is up to date.");
        expect(await home.ok("flotilla compose up")).toContain("Project home is up to date.");
        await shop.flotilla("backup", "run");
      });

      expect(await shop.processes()).toEqual(releasedProcesses);
      expect(await home.ok(DESCRIBE_FILES)).toBe(releasedFiles);
    });

    it("still send new data to the same standby", async () => {
      const file = "/var/lib/postgresql/data/after-the-update";
      await shop.flotilla(...COMPOSE, "exec", "-T", "db", "touch", file);

      const { primary, second } = await settled(shop.cluster, "shop_data");
      expect([primary.name, second.name]).toEqual(releasedCopies);
      await waitFor("the file on the standby", async () => {
        const { stdout } = await second.exec("find", second.data, "-name", "after-the-update");
        return stdout !== "";
      });
    });

    it("fail no request when the only replica behind ingress first changes", async () => {
      home.write(homeModel({ notes: "2" }));
      await withoutFailedRequest(() => home.ok("flotilla compose up"));

      expect(await inNotes("echo $VERSION")).toBe("2\n");
      expect(await home.ok(DESCRIBE_FILES)).toBe(releasedFiles);
    });

    it("fail no request when the replicas behind Traefik change", async () => {
      home.write(homeModel({ notes: "2", blog: "2" }));
      await withoutFailedRequest(() => home.ok("flotilla compose up"));

      const kept = (await shop.processes()).filter((line) => releasedProcesses.includes(line));
      expect(kept).toEqual(releasedProcesses.filter((line) => !/^home-(blog|notes)/.test(line)));
    });

    it("still use their paths in place", async () => {
      await home.ok("echo edited >notes.conf; echo added >www/new");
      expect(await inNotes("cat /notes.conf /www/new")).toBe("edited\nadded\n");
      await inNotes("echo written | tee /data/rows /state.db");
      expect([home.read("data/rows"), home.read("state.db")]).toEqual(["written\n", "written\n"]);
    });

    it("are restored from a new backup", async () => {
      await shop.flotilla("backup", "run");
      await shop.query("TRUNCATE orders");
      await shop.flotilla("backup", "restore", "--project", "shop");
      await shop.expectRows(shop.orders);
    });

    it("are restored from the release's backup", async () => {
      for (const project of ["shop", "home"]) {
        await shop.flotilla("backup", "restore", "--project", project, "--backup", firstBackup.id);
      }

      await shop.expectRows(firstBackup.orders);
      expect(await inNotes("cat /data/rows /state.db")).toBe("backed-up\nbacked-up\n");
      expect([home.read("data/rows"), home.read("state.db")]).toEqual([
        "backed-up\n",
        "backed-up\n",
      ]);
      await settled(shop.cluster, "shop_data");
      await shop.served();
      await withoutFailedRequest(async () => {});
    });
  },
);
