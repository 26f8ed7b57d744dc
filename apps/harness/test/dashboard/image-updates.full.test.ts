import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { createServer, request as forward } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { RealProcess } from "../../src/index.js";
import { hasServers, loadBase } from "../compose/bases.js";
import { shellProject } from "../compose/project.js";
import { canRunImages, writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { failUpdateAndUndo } from "./failed-update.js";
import { act, defectsOf, openPage, visit } from "./pages.js";

/** The client's address, which is outside the cluster. */
const OUTSIDE = "10.77.0.2";
const REGISTRY = `${OUTSIDE}:5000`;
const MARKUP = "<img src=x onerror=alert(1)>";
const PHONE = { viewport: { width: 380, height: 800 }, colorScheme: "dark" };
const SLOWLY = { timeoutMs: 240_000, intervalMs: 500 };
const FAST = { interval: "1s", retries: 120 };
/** Appends the body of each request to a file. */
const RECEIVER = `require("http").createServer(async (request, response) => {
  const body = await require("stream/consumers").text(request);
  if (body) require("fs").appendFileSync(process.argv[1], body + "\\n");
  response.end();
}).listen(5001)`;

/** Version 2 drops the column that version 1 reads. */
const MIGRATIONS = {
  1: "CREATE TABLE IF NOT EXISTS users AS SELECT 'Ada Lovelace' AS name",
  2: "ALTER TABLE users ADD first text; UPDATE users SET first = split_part(name, ' ', 1); ALTER TABLE users DROP name",
};

const SHOP = {
  services: {
    db: {
      image: "localhost/postgres",
      command: "postgres -c listen_addresses=* -c hba_file=/etc/pg_hba.conf",
      volumes: ["data:/var/lib/postgresql/data", "./pg_hba.conf:/etc/pg_hba.conf:ro"],
      healthcheck: { test: "pg_isready -h 127.0.0.1 -U postgres", ...FAST },
    },
    migrate: {
      image: `${REGISTRY}/shop:stable`,
      entrypoint: ["sh", "-c", 'psql -v ON_ERROR_STOP=1 -c "$MIGRATION"'],
      depends_on: { db: { condition: "service_healthy" } },
    },
    web: {
      image: `${REGISTRY}/shop:stable`,
      entrypoint: ["sleep", "9999"],
      stop_grace_period: "100ms",
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    },
  },
  volumes: { data: {} },
};

/** A project whose service `app` writes its name to its volume. */
const writer = (name, image, more = {}) => ({
  services: {
    app: {
      image,
      command: ["sh", "-c", `echo ${name} >/data/owner; exec sleep 9999`],
      stop_grace_period: "100ms",
      volumes: ["data:/data"],
      ...more,
    },
  },
  volumes: { data: {} },
});

describe.runIf(canRunNetworkCluster && canRunImages && hasServers && CHROMIUM)(
  "updates of images",
  { timeout: 900_000 },
  () => {
    let cluster: NetworkCluster;
    let browser: Awaited<ReturnType<typeof launchBrowser>>;
    let link: string;
    let recorder: ReturnType<typeof createServer>;
    let recorded: string;
    let alerts: string;
    const processes = [];
    /** The checks and submissions that have passed the recorder. */
    const requests = [];

    function onClient(name, ...command) {
      const [program, ...enter] = cluster.client.enter;
      const log = join(cluster.root, `${name}.log`);
      processes.push(new RealProcess({ command: program, args: [...enter, ...command], log }));
    }
    const curl = async (...args) =>
      (await cluster.onClient("curl", "-sSm30", "--noproxy", "*", ...args)).stdout;

    /** Moves the tag `stable` in the registry only, as a publisher does. */
    async function release(name, version, lines = `FROM ${BUSYBOX}`) {
      const Dockerfile = `${lines}\nENV V=${version}`;
      const own = `${REGISTRY}/${name}:${version}`;
      await cluster.ok("image", "build", "-t", own, writeFiles(cluster.root, { Dockerfile }));
      await cluster.ok("image", "push", own);
      const manifests = `http://${REGISTRY}/v2/${name}/manifests`;
      const type = "application/vnd.oci.image.manifest.v1+json";
      const body = await curl("-H", `Accept: ${type}`, `${manifests}/${version}`);
      await curl(
        "-XPUT",
        "-H",
        `Content-Type: ${type}`,
        "--data-binary",
        body,
        `${manifests}/stable`,
      );
    }
    const releaseShop = (version) =>
      release(
        "shop",
        version,
        `FROM localhost/postgres\nENV PGHOST=db PGUSER=postgres MIGRATION="${MIGRATIONS[version]}"`,
      );
    const inside = async (project, service, script) =>
      (
        await cluster.ok("compose", "-p", project, "exec", "-T", service, "sh", "-c", script)
      ).trim();

    /** Serves the machine's API on another socket, and records the requests that change projects. */
    async function startRecorder() {
      const socketPath = `${cluster.machines[0].data}/api.sock`;
      recorder = createServer(async (request, response) => {
        const { method, url: path, headers } = request;
        const body = await buffer(request);
        if (/deployments\/shop\/images/.test(path)) requests.push(JSON.parse(body));
        if (method === "PUT" && /deployments\/shop\/[^/]+$/.test(path))
          requests.push(JSON.parse(body).request);
        const sent = forward({ socketPath, method, path, headers }, (answer) => {
          response.writeHead(answer.statusCode, answer.headers).flushHeaders();
          answer.pipe(response);
        });
        sent.on("error", () => response.destroy()).end(body);
        response.on("close", () => sent.destroy());
      });
      const path = join(cluster.root, "recorder.sock");
      await once(recorder.listen(path), "listening");
      recorded = `unix://${path}`;
    }

    beforeAll(async () => {
      cluster = await startNetworkCluster({
        machines: 1,
        flags: [`--insecure-registries=${REGISTRY}`],
      });
      const storage = { filesystem: { rootdirectory: writeFiles(cluster.root, {}) } };
      const settings = JSON.stringify({ version: "0.1", storage, http: { addr: REGISTRY } });
      const directory = writeFiles(cluster.root, { "registry.yml": settings });
      alerts = join(directory, "alerts");
      onClient("registry", "docker-registry", "serve", join(directory, "registry.yml"));
      onClient("receiver", process.execPath, "-e", RECEIVER, alerts);
      await cluster.loadBusybox();
      await startRecorder();
      const log = join(cluster.root, "dashboard.log");
      const { url, command } = await startDashboard(log, { FLOTILLA_ENDPOINT: recorded });
      processes.push(command);
      link = url;
      browser = await launchBrowser();
    }, 600_000);

    afterAll(async () => {
      await browser?.close();
      await Promise.all(processes.map((command) => command.stop()));
      recorder?.close();
      await cluster?.[Symbol.asyncDispose]();
    });

    it("runs the hint for a new image in another project's directory", async () => {
      await release("notes", 1);
      const setting = { "x-flotilla": { "auto-update": "notify *:*:0/2" } };
      const notes = shellProject(
        cluster,
        "notes",
        writer("notes", `${REGISTRY}/notes:stable`, setting),
      );
      const wiki = shellProject(cluster, "wiki", writer("wiki", BUSYBOX));
      await notes.ok("flotilla compose up");
      await release("notes", 2);
      const notices = async () =>
        (await cluster.api.doctor()).findings.filter(
          ({ code }) => code === "image-update-available",
        );
      const { hint } = await waitFor("the finding", async () => (await notices())[0], SLOWLY);

      await wiki.ok(hint);
      expect(await inside("notes", "app", "echo $V $(cat /data/owner)")).toBe("2 notes");
      expect(await notes.ok("flotilla compose up")).toContain("is up to date");
      await waitFor("the finding to clear", async () => (await notices()).length === 0);
    });

    it("updates an application that migrates its database, and undoes that, as the commands do", async () => {
      await loadBase(cluster, "postgres");
      await releaseShop(1);
      const shop = shellProject(cluster, "shop", SHOP, {
        "pg_hba.conf": "host all all all trust\n",
      });
      await shop.ok("flotilla compose up");
      await releaseShop(2);
      const state = () => inside("shop", "web", `echo $V $(psql -Atc 'SELECT * FROM users')`);
      const shown = async (command) => {
        const output = await shop.ok(`cd /; export FLOTILLA_ENDPOINT=${recorded}; ${command} 2>&1`);
        if (process.env["TRANSCRIPT"]) console.log(`$ ${command}\n${output}`);
        return output;
      };

      // On a phone: update, and undo.
      const phone = await openPage(browser, link, PHONE);
      await visit(phone, "updates");
      await phone.getByRole("button", { name: "Check again" }).waitFor();
      const defects = await defectsOf(phone, "phone updates available");
      requests.length = 0;
      await act(phone, "Update", "shop", { step: "Take a checkpoint" });
      const [check, update] = requests;
      expect(await state()).toBe("2 Ada");

      await phone.getByRole("button", { name: "Undo the update of shop" }).click();
      await phone.getByText("Restore shop_data").waitFor();
      await phone.getByRole("dialog").getByText("shop-web-1").first().waitFor();
      defects.push(...(await defectsOf(phone, "phone undo dialog")));
      await phone.getByRole("dialog").getByRole("button", { name: "Undo", exact: true }).click();
      await phone.getByRole("dialog").waitFor({ state: "detached" });
      expect(await state()).toBe("1 Ada Lovelace");
      await phone
        .getByRole("button", { name: "Undo the update of shop" })
        .waitFor({ state: "detached" });
      const undo = requests.find(({ action }) => action === "rollback");
      await phone.close();

      // The commands send the same requests.
      requests.length = 0;
      const output = await shown("flotilla compose -p shop update");
      expect(await state()).toBe("2 Ada");
      const [, undoCommand, revision] = /^To undo it: (.* (\d+))$/m.exec(output);
      await shown(`${undoCommand} --yes`);
      expect(await state()).toBe("1 Ada Lovelace");
      expect(requests).toEqual([check, update, { ...undo, revision: Number(revision) }]);
      expect(undo).toEqual({ action: "rollback", revision: 1, data: true });

      // So does the button of the project's page.
      const page = await openPage(browser, link);
      await visit(page, "projects/shop");
      requests.length = 0;
      await act(page, "Update", "shop", { step: "Replace shop-web-1" });
      expect(requests).toEqual([check, update]);
      expect(await shop.ok("flotilla compose up")).toContain("is up to date");
      expect(await state()).toBe("2 Ada");

      await visit(page, "updates");
      await page.getByRole("button", { name: "Undo the update of shop" }).waitFor();
      await page.getByRole("button", { name: "Check again" }).waitFor();
      defects.push(...(await defectsOf(page, "wide updates done")));
      expect(defects).toEqual([]);
    });

    it("shows a failed update's versions, steps and log, and undoes it", async () => {
      const labelled = (version) =>
        `FROM ${BUSYBOX}\nLABEL org.opencontainers.image.version=${version}`;
      await release("diary", 1, labelled("1.4.2"));
      const script = `echo $V >/data/schema; [ $V = 1 ] && exec sleep 9999; sleep 3; echo '${MARKUP} is no column'; exit 1`;
      const model = writer("diary", `${REGISTRY}/diary:stable`, {
        command: ["sh", "-c", script],
        healthcheck: { test: "grep 1 /data/schema", ...FAST },
        volumes: ["data:/data", "./uploads:/uploads", "./app.py:/app.py:ro"],
      });
      const diary = shellProject(cluster, "diary", model, { "app.py": "", "uploads/scan": "" });
      await diary.ok("flotilla compose up");
      await inside("diary", "app", "echo old >/data/entry");
      await release("diary", 2, labelled("2.0.0"));

      const defects = [];
      for (const [width, options] of Object.entries({ wide: {}, phone: PHONE })) {
        const page = await openPage(browser, link, options);
        const shown = {};
        async function inspect(state) {
          shown[state] = await page.getByRole("dialog").innerText();
          defects.push(...(await defectsOf(page, `${width} failing update ${state}`)));
          if (state === "failure") await diary.ok("flotilla compose run --rm app rm /data/entry");
        }
        await failUpdateAndUndo(page, { project: "diary", log: `${MARKUP} is no column`, inspect });
        defects.push(...(await defectsOf(page, `${width} updates undone`)));

        expect(shown.plan).toContain("app 1.4.2 → 2.0.0");
        expect(shown.plan.includes("has failed before")).toBe(width === "phone");
        expect(shown.plan).toMatch(/Data in the checkpoint\s+diary_data\s.*\s+\S+\/uploads\s/);
        expect(shown.failure).toContain("diary is down.");
        expect(Object.values(shown).join()).not.toMatch(/@\d*\.service|\.bind\./);
        expect(await inside("diary", "app", "echo $V $(cat /data/entry)")).toBe("1 old");
        await page.close();
      }
      expect(defects).toEqual([]);
      await diary.ok("flotilla compose down");
    });

    it("shows an image that exits after its update as failed, and offers Undo", async () => {
      await release("clock", 1);
      const command = ["sh", "-c", "until [ -e /data/exit-$V ]; do sleep 0.2; done; exit 1"];
      const model = writer("clock", `${REGISTRY}/clock:stable`, { command });
      const clock = shellProject(cluster, "clock", model);
      await clock.ok("flotilla compose up -d");
      await release("clock", 2);
      await clock.ok("flotilla compose pull; flotilla compose up -d --wait");

      const page = await openPage(browser, link);
      await visit(page, "updates");
      const row = page
        .getByRole("table", { name: "Last updates" })
        .getByRole("row", { name: "clock" });
      await row.getByText("updated", { exact: true }).waitFor();
      await clock.run("flotilla compose exec -T app touch /data/exit-2");
      await row.getByText("failed after the update").waitFor();
      expect(await defectsOf(page, "wide updates crashed")).toEqual([]);

      await act(page, "Undo", "the update of clock", { step: "Restore clock_data" });
      await row.getByText("undone", { exact: true }).waitFor();
      expect(await inside("clock", "app", "echo $V $(ls /data)")).toBe("1");
      await clock.ok("flotilla compose down");
    });

    it("updates all projects with one button, and shows a registry's error as text", async () => {
      const limited = { isLimited: true };
      await release("blog", 1);
      const model = writer("blog", `${REGISTRY}/blog:stable`);
      await shellProject(cluster, "blog", model, {}, limited).ok("flotilla compose up");
      await release("blog", 2);
      await release("notes", 3);

      const page = await openPage(browser, link);
      const failed = [
        { reference: "a/b:1", services: ["web"], status: "failed", reason: MARKUP, hint: MARKUP },
      ];
      await page.route(/deployments\/shop\/images/, (route) => route.fulfill({ json: failed }));
      await visit(page, "updates");
      await page.getByText(`Hint: ${MARKUP}`).waitFor();
      await page.getByRole("button", { name: "Update all 2 projects" }).waitFor();
      expect(await page.locator("main img").count()).toBe(0);
      expect(await defectsOf(page, "wide updates available")).toEqual([]);

      await act(page, "Update all", "2 projects", { step: "notes: Replace notes-app-1" });
      const versions = [
        await inside("blog", "app", "echo $V"),
        await inside("notes", "app", "echo $V"),
      ];
      expect(versions).toEqual(["2", "3"]);
      // The admin's update has left the limited caller's container confined.
      expect((await cluster.api.unit("blog-app@1.service")).content).toContain("confined:tenant");
    });

    it("gives each role and each limited credential only its own routes", async () => {
      await shellProject(cluster, "mine", writer("mine", BUSYBOX)).ok("flotilla compose up");
      await cluster.api.projects.create("theirs");
      const [{ addresses, tls }] = cluster.machines;
      const update = { action: "update", images: { "a.example/b:1": `sha256:${"1".repeat(64)}` } };
      const routes = [
        ["GET", "auto-update"],
        ["PUT", "auto-update", {}],
        ["POST", "deployments/mine/images", {}],
        ["PUT", "deployments/mine/an-update", { request: update }],
      ];
      async function statusesOf(role, project?) {
        const { token } = await cluster.api.createToken({
          name: `${role}-${project}`,
          role,
          project,
        });
        const statuses = [];
        for (const [method, path, body] of routes) {
          const status = await curl(
            ...["-X", method, "--cacert", tls.caFile, "-o", "/dev/null", "-w", "%{http_code}"],
            ...["-H", `Authorization: Bearer ${token}`, "-H", "Content-Type: application/json"],
            ...(body ? ["-d", JSON.stringify(body)] : []),
            `${addresses.api}/flotilla/v1/${path}`,
          );
          statuses.push(status);
        }
        return statuses.join(" ");
      }

      // A caller that may update the project learns that it has no such tag.
      expect({
        read: await statusesOf("read"),
        deploy: await statusesOf("deploy"),
        admin: await statusesOf("admin"),
        ownReader: await statusesOf("read", "mine"),
        own: await statusesOf("deploy", "mine"),
        other: await statusesOf("deploy", "theirs"),
      }).toEqual({
        read: "200 403 403 403",
        deploy: "200 403 200 404",
        admin: "200 204 200 404",
        ownReader: "200 403 403 403",
        own: "200 403 200 404",
        other: "200 403 403 403",
      });
    });

    it("follows the cluster's setting and the image's health check, and announces that", async () => {
      const checked = `FROM ${BUSYBOX}\nHEALTHCHECK --interval=1s CMD test -e /data/owner`;
      await release("feed", 1, checked);
      await shellProject(cluster, "feed", writer("feed", `${REGISTRY}/feed:stable`)).ok(
        "flotilla compose up",
      );
      await cluster.ok("alert", "add", `http://${OUTSIDE}:5001`, "--updates", "--severity=error");
      expect(await cluster.ok("image", "auto-update", "*:*:0/2")).toBe("auto-update: *:*:0/2\n");
      await release("feed", 2, checked);

      const announced = () =>
        readFileSync(alerts, "utf8")
          .split("\n")
          .filter(Boolean)
          .flatMap((line) => JSON.parse(line).announcements ?? []);
      await waitFor("the announcement", () => existsSync(alerts) && announced().length > 0, SLOWLY);
      expect(announced()).toMatchObject([{ code: "image-updated", where: "project feed" }]);
      expect(await inside("feed", "app", "echo $V")).toBe("2");
      expect(await cluster.ok("image", "auto-update", "off")).toBe("auto-update: off\n");
    });

    it("makes one update of a scheduled run with four images, and undoes all of it", async () => {
      const names = ["app", "cache", "db", "worker"];
      const releaseAll = async (version) => {
        for (const name of names)
          await release(`photos-${name}`, version, `FROM ${BUSYBOX}\nENV N=${name}`);
      };
      const serviceOf = (name) => ({
        image: `${REGISTRY}/photos-${name}:stable`,
        command: "sleep 9999",
        stop_grace_period: "100ms",
        healthcheck: { test: "true", ...FAST },
        volumes: name === "app" ? ["data:/data"] : [],
      });
      const versions = async () =>
        (await Promise.all(names.map((name) => inside("photos", name, "echo $V")))).join(" ");
      await releaseAll(1);
      const services = Object.fromEntries(names.map((name) => [name, serviceOf(name)]));
      await shellProject(cluster, "photos", { services, volumes: { data: {} } }).ok(
        "flotilla compose up",
      );
      await inside("photos", "app", "echo old >/data/photo");
      await releaseAll(2);

      await cluster.ok("image", "auto-update", "*:*:0/2");
      const page = await openPage(browser, link);
      await visit(page, "updates");
      const row = page
        .getByRole("table", { name: "Last updates" })
        .getByRole("row", { name: "photos" });
      await row.getByText("updated", { exact: true }).waitFor();
      expect(await row.getByRole("listitem").count()).toBe(4);
      await page.getByRole("button", { name: "Update photos" }).waitFor({ state: "detached" });
      const { updates } = (await cluster.api.deployments.list("photos")).at(-1);
      expect(updates[0].versions.to.createdAt).toBeGreaterThan(0);
      expect(await page.locator("main").innerText()).not.toContain("*:");
      expect(await defectsOf(page, "wide updates automatic")).toEqual([]);
      await cluster.ok("image", "auto-update", "off");
      expect(await versions()).toBe("2 2 2 2");

      await inside("photos", "app", "echo new >/data/photo");
      await act(page, "Undo", "the update of photos", { step: "Restore photos_data" });
      expect([await versions(), await inside("photos", "app", "cat /data/photo")]).toEqual([
        "1 1 1 1",
        "old",
      ]);
    });

    /** Deploys a player, and releases its next version. Paths below /tmp would not count as data. */
    async function startPlayer(name, script, ...mounts) {
      const onHost = async (text) => {
        const { code, stdout, stderr } = await cluster.machines[0].exec("sh", "-ec", text);
        expect(code, stderr).toBe(0);
        return stdout;
      };
      await onHost(`mount -t tmpfs -o size=300m tmpfs /mnt; cd /mnt; ${script}`);
      await release(name, 1);
      const volumes = ["data:/data", `/mnt/${name}:/media`, ...mounts];
      const player = shellProject(
        cluster,
        name,
        writer(name, `${REGISTRY}/${name}:stable`, { volumes }),
      );
      await player.ok("flotilla compose up");
      await release(name, 2);
      return { player, onHost };
    }

    it("leaves the files of another project alone when it undoes an update", async () => {
      const script = "mkdir -p player/new; ln -s player/new link; mount -t tmpfs tmpfs player/new";
      const shared = join(cluster.root, "shared");
      mkdirSync(shared);
      const { player, onHost } = await startPlayer("player", script, "../shared:/shared");
      const model = writer("downloads", BUSYBOX, {
        volumes: ["data:/data", "/mnt/link:/new", "../shared:/shared"],
      });
      const downloads = shellProject(cluster, "downloads", model);
      const skipped = /skip +\/mnt\/player\/new +project downloads can write to/;
      await downloads.ok("flotilla compose up");
      expect(await player.ok("flotilla compose update --dry-run")).toMatch(skipped);
      await downloads.ok("flotilla compose down");
      await onHost("echo old >/mnt/player/own; echo old >/mnt/player/new/a");

      const output = await player.ok("flotilla compose update");
      expect(output).toMatch(skipped);
      await downloads.ok("flotilla compose up");
      await inside("downloads", "app", "echo new >/new/b; echo new >/shared/c");
      await inside("player", "app", "echo new >/media/own");
      await player.ok(`${/^To undo it: (.*)$/m.exec(output)[1]} --yes`);
      expect(await onHost("cd /mnt/player; cat own new/a new/b")).toBe("old\nold\nnew\n");
      expect(readFileSync(join(shared, "c"), "utf8")).toBe("new\n");
      const copies = `find ${cluster.machines[0].data}/checkpoints -name a -o -name b`;
      expect(await onHost(copies)).toBe("");
    });

    it("offers to leave out a library that does not fit, in the command and in the dialog", async () => {
      const script = "mkdir films; head -c 60M /dev/urandom >films/film";
      const { player, onHost } = await startPlayer("films", script);
      const refused = await player.run("flotilla compose update");
      expect(refused.code).not.toBe(0);
      const [, option] = /hint: .* add (--leave-out .*)$/m.exec(refused.stdout);
      const output = await player.ok(`flotilla compose update ${option}`);
      await onHost("touch /mnt/films/later");
      await player.ok(`${/^To undo it: (.*)$/m.exec(output)[1]} --yes`);
      expect(await inside("films", "app", "echo $V $(ls /media)")).toBe("1 film later");
      await player.ok(`flotilla compose up --checkpoint ${option}`);

      const page = await openPage(browser, link, PHONE);
      await visit(page, "projects/films");
      await page.getByRole("button", { name: "Update films", exact: true }).click();
      const dialog = page.getByRole("dialog");
      await dialog.getByRole("checkbox", { name: /^\/mnt\/films .*(room|space|free)/ }).waitFor();
      expect(await defectsOf(page, "phone update dialog with an offer")).toEqual([]);
      await dialog.getByRole("checkbox", { name: "/mnt/films" }).uncheck();
      await dialog.getByText("Leave out /mnt/films").waitFor();
      await dialog.getByRole("button", { name: "Update", exact: true }).click();
      await dialog.waitFor({ state: "detached" });
      expect(await inside("films", "app", "echo $V")).toBe("2");
    });
  },
);
