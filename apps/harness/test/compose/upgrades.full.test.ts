import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { canRunImages, writeFiles } from "../images/support.js";
import { canRunIngress } from "../ingress/pebble.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { hasServers, loadBase } from "./bases.js";
import { CALLERS, limitedTo, shellProject } from "./project.js";
import { script } from "./test-project.js";

/** The client's address, which is outside the cluster. */
const OUTSIDE = "10.77.0.3";
const REGISTRY = `${OUTSIDE}:5000`;
const HOOK = `http://${OUTSIDE}:5001`;
const SLOWLY = { timeoutMs: 240_000, intervalMs: 500 };
const RECEIVER = `require("http").createServer(async (request, response) => {
  const body = await require("stream/consumers").text(request);
  if (body) require("fs").appendFileSync(process.argv[1], body + "\\n");
  response.end("outside");
}).listen(5001)`;

let cluster: NetworkCluster;
let messages: string;
const servers = [];

function onClient(...command: string[]) {
  const [program, ...enter] = cluster.client.enter;
  const child = spawn(program, [...enter, ...command], { stdio: ["ignore", "pipe", "ignore"] });
  return Object.assign(child, { closed: once(child, "close") });
}
const curl = async (...args: string[]) =>
  (await cluster.onClient("curl", "-sSm10", "--noproxy", "*", ...args)).stdout;
const page = (host: string) =>
  curl("-H", `Host: ${host}`, `http://${cluster.machines[0].ip}/cgi-bin/users`);
const volumesOf = async (project: string) =>
  (await cluster.api.volumes.list())
    .filter(({ name }) => name.startsWith(project))
    .map(({ name }) => name);
const fast = { interval: "1s", retries: 60 };

/** Version 2 drops the column that version 1 reads. */
function shop(version: 1 | 2, more = {}) {
  const migration =
    version === 1
      ? "CREATE TABLE IF NOT EXISTS users AS SELECT 'Ada Lovelace' AS name"
      : "ALTER TABLE users ADD first text; UPDATE users SET first = split_part(name, ' ', 1); ALTER TABLE users DROP name";
  const postgres = {
    image: "localhost/postgres",
    environment: { PGHOST: "db", PGUSER: "postgres" },
  };
  const cgi = `#!/bin/sh\necho; psql -Atc 'SELECT ${version === 1 ? "name" : "first"} FROM users'`;
  const serve = `mkdir -p /tmp/cgi-bin; cd /tmp; echo "${cgi}" >cgi-bin/users; chmod +x cgi-bin/*; exec httpd -f -p 8080`;
  const services = {
    db: {
      image: "localhost/postgres",
      command: "postgres -c listen_addresses=* -c hba_file=/etc/pg_hba.conf",
      volumes: ["data:/var/lib/postgresql/data", "./pg_hba.conf:/etc/pg_hba.conf:ro"],
      healthcheck: { test: "pg_isready -h 127.0.0.1 -U postgres", ...fast },
      "x-flotilla": { machine: "n2" },
    },
    migrate: {
      ...postgres,
      entrypoint: ["psql", "-v", "ON_ERROR_STOP=1", "-c", migration],
      depends_on: { db: { condition: "service_healthy" } },
    },
    web: {
      ...postgres,
      entrypoint: ["sh", "-c", serve],
      stop_grace_period: "100ms",
      user: "0",
      ports: ["9080:8080"],
      volumes: ["./uploads:/uploads"],
      healthcheck: { test: "wget -qO- http://127.0.0.1:8080/cgi-bin/users", ...fast },
      depends_on: { migrate: { condition: "service_completed_successfully" } },
      "x-flotilla": { ingress: "shop.example.com 8080 tls=off", machine: "n1" },
      ...more,
    },
  };
  return { services, volumes: { data: {} } };
}

describe.runIf(canRunNetworkCluster && canRunImages && canRunIngress && hasServers)(
  "upgrades",
  { timeout: 900_000 },
  () => {
    beforeAll(async () => {
      cluster = await startNetworkCluster({
        machines: 2,
        workers: 1,
        flags: [`--insecure-registries=${REGISTRY}`],
      });
      const storage = { filesystem: { rootdirectory: writeFiles(cluster.root, {}) } };
      const settings = JSON.stringify({ version: "0.1", storage, http: { addr: REGISTRY } });
      const directory = writeFiles(cluster.root, { "registry.yml": settings, messages: "" });
      messages = join(directory, "messages");
      servers.push(onClient("docker-registry", "serve", join(directory, "registry.yml")));
      servers.push(onClient(process.execPath, "-e", RECEIVER, messages));
      for (const server of servers) server.stdout.resume();
      await cluster.loadBusybox();
    }, 600_000);
    afterAll(async () => {
      for (const server of servers) server.kill("SIGKILL");
      await Promise.all(servers.map(({ closed }) => closed));
      await cluster?.[Symbol.asyncDispose]();
    });

    it("runs a migration on a copy, while production serves and keeps its files", async () => {
      await loadBase(cluster, "postgres");
      const files = { "pg_hba.conf": "host all all all trust\n", "uploads/ada.png": "face" };
      const app = shellProject(cluster, "shop", shop(1), files);
      const shown = async (command: string) => {
        const output = await app.ok(`${command} 2>&1`);
        if (process.env["TRANSCRIPT"]) console.log(`$ ${command}\n${output}`);
        return output;
      };
      await app.ok("flotilla compose up");
      await waitFor(
        "production",
        async () => (await page("shop.example.com")) === "Ada Lovelace\n",
      );
      const tableFile = `flotilla compose exec -T db sh -c 'md5sum $(find /var/lib/postgresql/data -path "*/$(psql -h 127.0.0.1 -U postgres -qAt -c CHECKPOINT -c "SELECT pg_relation_filepath($0)")")' "'users'"`;
      const before = await app.ok(tableFile);
      const request = `curl -sSm30 --noproxy '*' -H 'Host: shop.example.com' ${cluster.machines[0].ip}/cgi-bin/users`;
      const stop = join(app.directory, "stop");
      const load = onClient(
        "sh",
        "-c",
        `for i in $(seq 3000); do [ -e ${stop} ] && break; ${request} 2>&1 | grep . || echo empty; sleep 0.2; done`,
      );
      let answers = "";
      load.stdout.on("data", (chunk) => (answers += chunk));
      try {
        app.write(shop(2));
        const output = await shown(
          "flotilla compose -p shop-try up --from shop --host try.example.com --expire 2d",
        );
        expect(output).toMatch(/omit +port 9080.*web: http:\/\/try.example.com\/\n$/s);
        await waitFor("the copy", async () => (await page("try.example.com")) === "Ada\n");
        const inCopy = "flotilla compose -p shop-try exec -T web sh -c";
        expect(
          await app.ok(`${inCopy} 'cat /uploads/ada.png; echo changed >/uploads/ada.png'`),
        ).toBe("face");
        expect(await app.ok("flotilla compose -p shop-try up")).toContain("is up to date");
        await shown("flotilla project show shop-try");
        await shown("flotilla compose -p shop-try down -v");
      } finally {
        writeFileSync(stop, "");
        await load.closed;
      }
      expect(new Set(answers.trim().split("\n"))).toEqual(new Set(["Ada Lovelace"]));
      expect([await app.ok(tableFile), app.read("uploads/ada.png")]).toEqual([before, "face"]);
      await waitFor(
        "the copy's data to go",
        async () => (await volumesOf("shop-try")).length === 0,
      );

      await shown("flotilla compose up --checkpoint");
      await shown("flotilla compose history");
      app.write(shop(1));
      await app.ok(
        "flotilla compose -p shop-old up --from shop --checkpoint-of 1 --host old.example.com",
      );
      await waitFor(
        "the old data",
        async () => (await page("old.example.com")) === "Ada Lovelace\n",
      );
      await app.ok("flotilla compose -p shop-old down -v");
      await shown("flotilla compose rollback --data --yes");
      await waitFor("version 1", async () => (await page("shop.example.com")) === "Ada Lovelace\n");
      await app.ok("flotilla compose down");
    });

    it("gives a copy nothing of production's, through any client, until it expires", async () => {
      const host = writeFiles(cluster.root, { file: "host" });
      await cluster.ok("volume", "create", "media");
      const model = (port: number) => ({
        services: {
          web: script(`hostname >/index.html; echo ${port} >/port; exec httpd -f -p 80 -h /`, {
            ports: [`${port}:80`],
            networks: ["default", "proxy"],
            volumes: ["named:/named", "media:/media", `${host}:/host`],
            "x-flotilla": { machine: "n1" },
          }),
          mail: script("echo sent >>/named/mail", {
            volumes: ["named:/named"],
            "x-flotilla": { schedule: "*:*:0/2" },
          }),
        },
        networks: { proxy: { name: "proxy" } },
        volumes: { named: { name: "named" }, media: { external: true } },
      });
      const app = shellProject(cluster, "blog", model(9081));
      const inProduction = (text: string) => app.ok(`flotilla compose exec -T web sh -c '${text}'`);
      const inCopy = (text: string) =>
        app.run(`flotilla compose -p blog-try exec -T web sh -c '${text}'`);
      const reach = `timeout 5 wget -qO- ${HOOK}`;
      await app.ok("flotilla compose up");
      expect(await inProduction(`echo live >/named/file; ${reach}`)).toBe("outside");
      app.write(model(9082));
      await app.ok("flotilla project create blog-try");
      await app.ok(`flotilla project grant blog-try --volume media --volume ${host}`);
      await app.ok("flotilla compose -p blog-try up --from blog");
      const mails = (await inCopy("cat /named/mail")).stdout;
      const writes = await inCopy(
        "for d in named media host; do echo copy >$d/new && echo $d; done; cat /named/file",
      );
      expect(writes.stdout).toBe("named\nlive\n");
      expect((await inCopy(reach)).code).not.toBe(0);
      expect(await curl(`${cluster.machines[0].ip}:9082`)).toBe("blog-web-1\n");
      expect(
        await inProduction(
          "ls /named/new 2>&-; for i in 1 2 3 4 5 6; do wget -qO- web/port; wget -qO- blog-web-1/port; done | uniq",
        ),
      ).toBe("9081\n");
      const oneOff = await app.run(
        `flotilla compose -p blog-try run --rm -T web sh -c 'cat /named/new; ${reach}'`,
      );
      expect(oneOff.stdout, oneOff.stderr).toBe("copy\n");
      if (hasRelease) {
        const bin = join(await releasedBuild(), "bin");
        await app.ok(`${bin}/flotilla compose -p blog-try up --force-recreate web`);
        expect((await inCopy(`cat /named/new; ${reach}`)).stdout).toBe("copy\n");
      }
      expect((await inCopy("cat /named/mail")).stdout).toBe(mails);
      await app.ok("flotilla compose -p blog-try up --from blog --allow-egress");
      expect((await inCopy(`cat /named/new; ${reach}`)).stdout).toBe("copy\noutside");
      expect(await app.ok("flotilla audit")).toMatch(/export\s+blog-try.*copy.from=blog/);
      await app.ok("flotilla compose -p blog-try up --from blog --allow-egress --expire 5s");
      await waitFor("the expiry", async () => (await volumesOf("blog-try")).length === 0, SLOWLY);
      const { stderr } = await app.run("flotilla compose -p blog-try up");
      expect(stderr).toContain("it is a copy of blog that has expired or was removed");
      await app.ok("flotilla project rm blog-try");
      expect(await app.ok("flotilla config ls; flotilla secret ls")).not.toContain("blog-try");
      expect(await inProduction("cat /named/file")).toBe("live\n");
      await app.ok("flotilla compose down");
    });

    it("lets a limited credential copy a project once it has the grant", async () => {
      const web = script("exec sleep 1000", { volumes: ["data:/data", "./state:/state"] });
      const app = shellProject(cluster, "wiki", { services: { web }, volumes: { data: {} } });
      await app.ok(
        "flotilla compose up; flotilla compose exec -T web sh -c 'echo a >data/f; echo b >state/f'",
      );
      const variables = Object.entries(await limitedTo(cluster, "preview")).map((one) =>
        one.join("="),
      );
      const limited = `export ${variables.join(" ")}; flotilla compose -p preview`;
      const { stderr } = await app.run(`${limited} up --from wiki`);
      await app.ok(/an admin can run (.*)/.exec(stderr)?.[1] ?? `echo "${stderr}"; false`);
      for (const _ of ["first", "second"]) {
        await app.ok(`${limited} up --from wiki`);
        expect(
          await app.ok(`${limited} exec -T web sh -c 'cat data/f state/f; echo c >data/f'`),
        ).toBe("a\nb\n");
        await app.ok(`${limited} down -v`);
      }
      await app.ok("flotilla compose down");
    });

    it.for(CALLERS)(
      "keeps a project's image until its own user builds, for $caller",
      async ({ prefix, isLimited }) => {
        const name = `${prefix}built`;
        const web = {
          ...script("exec sleep 1000", { volumes: ["data:/data"] }),
          image: `localhost/${name}-web`,
          build: ".",
        };
        const model = { services: { web }, volumes: { data: {} } };
        const app = shellProject(cluster, name, model, {}, { isLimited });
        const admin = isLimited ? shellProject(cluster, name, model) : app;
        const source = (version: number) =>
          `printf 'FROM ${BUSYBOX}\\nENV V=${version}\\n' >Dockerfile`;
        const versions = () =>
          app.ok(
            "flotilla compose up >&2; flotilla compose exec -T web sh -c 'echo $V'; flotilla compose run --rm -T web sh -c 'echo $V'",
          );
        await app.ok(`${source(1)}; flotilla compose up`);
        await admin.ok(`${source(2)}; flotilla compose -p try-${name} up --build --from ${name}`);
        expect(await admin.ok(`flotilla compose -p try-${name} exec -T web sh -c 'echo $V'`)).toBe(
          "2\n",
        );
        await admin.ok(`flotilla compose -p try-${name} down -v`);
        expect(await versions()).toBe("1\n1\n");
        await app.ok(
          `${source(3)}; flotilla compose up --build --checkpoint; flotilla compose rollback --data --yes`,
        );
        expect(await versions()).toBe("1\n1\n");
        await app.ok(`${source(4)}; flotilla docker build -t localhost/${name}-web .`);
        expect(await versions()).toBe("4\n4\n");
        await app.ok("flotilla compose down -v");
      },
    );

    it("deploys a moved tag, and undoes a bad one with one alert", async () => {
      const image = `${REGISTRY}/notes:stable`;
      /** Only the registry's tag moves. Each version migrates the data as it starts. */
      async function release(version: number, then: string) {
        const start = `[ $(cat /data/schema || echo 0) -le ${version} ] || exit 1; echo ${version} >/data/schema; ${then}`;
        const Dockerfile = `FROM ${BUSYBOX}\nENV V=${version}\nCMD ${JSON.stringify(["sh", "-c", start])}`;
        const own = `${REGISTRY}/notes:${version}`;
        await cluster.ok("image", "build", "-t", own, writeFiles(cluster.root, { Dockerfile }));
        await cluster.ok("image", "push", own);
        const manifests = `http://${REGISTRY}/v2/notes/manifests`;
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
      const serve = "touch /ready; exec sleep 1000";
      await release(1, serve);
      const web = {
        image,
        volumes: ["data:/data"],
        stop_grace_period: "100ms",
        healthcheck: { test: "test -e /ready", ...fast },
        "x-flotilla": { "auto-update": "*:*:0/2" },
      };
      const app = shellProject(cluster, "notes", { services: { web }, volumes: { data: {} } });
      await app.ok("flotilla compose up");
      await cluster.ok("alert", "add", HOOK, "--after=20s");
      const state = () =>
        app.ok("flotilla compose exec -T web sh -c 'echo $V $(cat /data/schema)'");
      const ended = (count: number) =>
        waitFor(
          `deployment ${count}`,
          async () =>
            /done|failed/.test(
              (await cluster.api.deployments.list("notes"))[count - 1]?.phase ?? "",
            ),
          SLOWLY,
        );
      await release(2, serve);
      await ended(2);
      expect(await state()).toBe("2 2\n");
      await release(3, "echo cannot migrate; exit 1");
      await ended(4);
      expect(await state()).toBe("2 2\n");
      const alerts = () =>
        readFileSync(messages, "utf8")
          .split("\n")
          .filter(Boolean)
          .flatMap((line) => JSON.parse(line).firing)
          .filter(({ where }) => where.includes("notes"));
      await waitFor("the alert", () => alerts().length > 0, SLOWLY);
      expect(await app.ok("flotilla compose up")).toContain("is up to date");
      if (process.env["TRANSCRIPT"]) console.log((await app.run("flotilla doctor")).stdout);
      const deployments = await cluster.api.deployments.list("notes");
      expect(deployments.filter(({ author }) => author === "auto-update")).toHaveLength(3);
      expect((await cluster.api.projects.revisions("notes")).at(-1).revision).toBe(4);
      expect(alerts()).toMatchObject([
        { code: "auto-update-failed", what: expect.stringContaining("and its data were restored") },
      ]);
      const [, logs, revision] = /(flotilla .* logs web).* checkpoint (\d+)/.exec(alerts()[0].hint);
      expect(await app.ok(logs)).toContain("cannot migrate");
      const copy = "flotilla compose -p notes-failed";
      await app.ok(`${copy} up --no-start --from notes --checkpoint-of ${revision}`);
      expect((await app.ok(`${copy} run --rm -T web cat /data/schema`)).trim()).toBe("3");
    });

    it.runIf(hasRelease)("isolates a copy on a worker of the last release", async () => {
      const web = script("exec sleep 1000", { deploy: { mode: "global" } });
      const app = shellProject(cluster, "mailer", { services: { web } });
      await app.ok("flotilla compose up; flotilla compose -p mailer-try up --from mailer");
      const old = await cluster.addMachine("old", [], join(await releasedBuild(), "bin"));
      await old.join((await cluster.api.membership.createJoinToken({ role: "worker" })).token);
      const probe = `exec -T --machine old web sh -c 'timeout 5 wget -qO- ${HOOK} || echo no'`;
      const reach = (project: string) =>
        waitFor(
          `${project} on the worker`,
          () => app.ok(`flotilla compose -p ${project} ${probe}`),
          SLOWLY,
        );
      expect([await reach("mailer"), await reach("mailer-try")]).toEqual(["outside", "no\n"]);
    });
  },
);
