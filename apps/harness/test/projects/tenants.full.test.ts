import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLA, RealProcess } from "../../src/index.js";
import { canRunImages, writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { run } from "../run.js";

let cluster: NetworkCluster;
let registry: RealProcess | undefined;

const composeFile = (name: string) => `services:
  db:
    image: ${BUSYBOX}
    command: [sh, -c, "cp /run/secrets/password /data/owner; exec httpd -f -h /data"]
    volumes: [data:/data]
    secrets: [password]
    healthcheck: { test: test -e /data/owner, interval: 200ms }
    <<: &small
      mem_limit: 32m
      stop_grace_period: 100ms
      deploy: { update_config: { monitor: 2s } }
  web:
    build: .
    command: [sh, -c, "cat /version; exec httpd -f -h /site"]
    environment: { OWNER: "\${OWNER}" }
    volumes: [./site:/site:ro]
    configs: [motd]
    depends_on: { db: { condition: service_healthy } }
    <<: *small
volumes: { data: }
secrets: { password: { file: ./password } }
configs: { motd: { content: hello from ${name} } }
`;

const dockerfile = (version: string) => `FROM ${BUSYBOX}
RUN --mount=type=cache,target=/cache ls /cache >/cached; touch /cache/used; cat /proc/self/uid_map >/ids
RUN echo ${version} >/version
`;

/** A project with a CI credential, which is used on `host`. */
async function tenant(name: string, host: TestHost) {
  await cluster.api.projects.create(name);
  await cluster.api.projects.changeGrants(name, {
    grant: { images: ["localhost/busybox"] },
    limits: { memory: 128 * 2 ** 20 },
  });
  const { token } = await cluster.api.createToken({
    name: `${name}-ci`,
    role: "deploy",
    project: name,
  });
  const directory = writeFiles(cluster.root, {
    "compose.yaml": composeFile(name),
    Dockerfile: dockerfile(`${name}-v1`),
    password: `${name}-password`,
    "site/index.html": `${name}-site`,
  });
  const [{ addresses, tls }] = cluster.machines;
  const env = {
    FLOTILLA_ENDPOINT: addresses.api,
    FLOTILLA_TOKEN: token,
    OWNER: name,
    XDG_CONFIG_HOME: directory,
    DOCKER_CONFIG: join(directory, "docker"),
  };
  const flotilla = (...args: string[]) => {
    const [command, ...rest] = [...host.enter, process.execPath, FLOTILLA];
    return run(command, [...rest, "--ca-file", tls.caFile, ...args], { env, timeoutMs: 300_000 });
  };
  const ok = async (...args: string[]) => {
    const { code, stdout, stderr } = await flotilla(...args);
    expect(code, `${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  };
  const refused = async (...args: string[]) => {
    const { code, stdout, stderr } = await flotilla(...args);
    expect(code, `${args.join(" ")}\n${stdout}${stderr}`).not.toBe(0);
    return stderr;
  };
  const compose = ["compose", "-p", name, "-f", join(directory, "compose.yaml")];
  const inWeb = (script: string) => ok(...compose, "exec", "-T", "web", "sh", "-c", script);
  return { directory, compose, ok, refused, inWeb };
}

let shop: Awaited<ReturnType<typeof tenant>>;
let blog: typeof shop;

const digestOf = async (tag: string) =>
  (await cluster.api.images.list()).find(({ tags }) => tags.includes(tag))!.digest;
const context = (text: string) => writeFiles(cluster.root, { Dockerfile: text });

describe.runIf(canRunNetworkCluster && canRunImages)("two tenants", () => {
  beforeAll(async () => {
    const flags = ["--insecure-registries=10.77.0.0/16"];
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags });
    await cluster.loadBusybox();
    [shop, blog] = await Promise.all([
      tenant("shop", cluster.client),
      tenant("blog", cluster.machines[0].host),
    ]);
    await blog.ok(...blog.compose, "up");
    await shop.ok(...shop.compose, "build");
    await shop.ok(...shop.compose, "up");
  }, 600_000);
  afterAll(async () => {
    await registry?.kill();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("run side by side with the same names, and reach neither each other nor a machine", async () => {
    const read = "echo $(wget -qO- db/owner) $(cat /site/index.html /motd) $OWNER $(cat /cached)";
    expect(await shop.inWeb(read)).toBe("shop-password shop-sitehello from shop shop\n");
    expect(await blog.inWeb(read)).toBe("blog-password blog-sitehello from blog blog\n");
    // Root is not the machine's root, in the build or in the container.
    expect(await shop.inWeb("head -qn1 /ids /proc/self/uid_map")).toMatch(
      /^(\s*0\s+[1-9]\d*\s+\d+\n){2}$/,
    );

    const servers = [...cluster.machines.map(({ host }) => host), cluster.client].map((host) => {
      const [command, ...args] = [...host.enter, "busybox", "httpd", "-f", "-p", "8099", "-h"];
      const log = join(cluster.root, `httpd-${host.name}.log`);
      return new RealProcess({ command, args: [...args, join(shop.directory, "site")], log });
    });
    try {
      const urls = [...cluster.machines, cluster.client].map(({ ip }) => `${ip}:8099`);
      for (const url of urls)
        await waitFor(url, async () => (await cluster.onClient("curl", "-sf", url)).code === 0);
      const db = (await blog.inWeb("hostname -i")).trim();
      const targets = [db, "db.blog_default/owner", "blog-web-1", ...urls];
      const probe = `for t in ${targets.join(" ")}; do timeout 10 wget -qO/dev/null $t && echo $t; done; true`;
      expect(await shop.inWeb(probe)).toBe(`${urls[2]}\n`);
      expect(await blog.inWeb(probe)).toBe(`${[...targets.slice(0, 3), urls[2]].join("\n")}\n`);
    } finally {
      await Promise.all(servers.map((server) => server.kill()));
    }
  });

  it("refuses each Compose key that reaches further, with its line, before anything changes", async () => {
    const keys = [
      ["privileged: true", "privileged"],
      ["cap_add: [SYS_ADMIN]", "cap_add"],
      ["userns_mode: host", "userns_mode"],
      ["network_mode: host", "network_mode"],
      ["security_opt: [seccomp:unconfined]", "security_opt"],
      ["devices: [/dev/null]", "devices[0]"],
      ["volumes: [/srv/data:/data]", "volumes[0]"],
      ["volumes: [theirs:/data]", "volumes[0]"],
      ["volumes: [renamed:/data]", "volumes[0]"],
      ["secrets: [theirs]", "secrets[0]"],
      ["configs: [theirs]", "configs[0]"],
      ["networks: [theirs]", "networks.theirs"],
      ["ports: ['8080:80']", "ports[0]"],
      ["dns: [10.77.0.1]", "dns"],
      ["oom_score_adj: -500", "oom_score_adj"],
      ["ulimits: { rtprio: 99 }", "ulimits.rtprio"],
      ["deploy: { mode: global }", "deploy.mode"],
      ["x-flotilla: { ingress: blog.test/shop 80 }", "x-flotilla.ingress"],
      ["build: { context: ., network: host }", "build.network"],
      ["image: localhost/blog-web", "image"],
    ];
    const secret = (await cluster.api.secrets.list("secret")).find(({ name }) =>
      name.startsWith("compose.blog."),
    );
    const services = keys.map(([key], i) => {
      const image = key.startsWith("image") ? "" : `image: ${BUSYBOX}, `;
      return `  s${i}: { ${image}mem_limit: 8m, ${key} }`;
    });
    const text = `services:\n${services.join("\n")}
volumes: { theirs: { external: true, name: blog_data }, renamed: { name: blog_data } }
secrets: { theirs: { external: true, name: ${secret!.name} } }
configs: { theirs: { external: true, name: compose.blog.motd } }
networks: { theirs: { external: true, name: blog_default } }
`;
    const file = join(writeFiles(cluster.root, { "compose.yaml": text }), "compose.yaml");
    const before = (await cluster.api.units()).map(({ name, hash }) => [name, hash]);
    const stderr = await shop.refused("compose", "-p", "shop", "-f", file, "up");
    for (const [i, [, path]] of keys.entries()) {
      expect(stderr).toContain(`compose.yaml:${i + 2}: services.s${i}.${path}: `);
    }
    expect(await shop.refused("compose", "-p", "shop", "-f", file, "run", "s0")).toMatch(
      /compose\.yaml:2: services\.s0\.privileged: /,
    );
    expect(await shop.refused(...shop.compose, "up", "--scale", "web=4")).toContain(
      "160 MiB, above its memory limit",
    );
    expect((await cluster.api.units()).map(({ name, hash }) => [name, hash])).toEqual(before);
  });

  it("refuses unit files and commands that reach further", async () => {
    const base = `[Container]\nImage=${BUSYBOX}\nNetwork=shop_default\nMemory=8m\n`;
    const theirs = await digestOf("localhost/blog-web:latest");
    const directory = writeFiles(cluster.root, {
      "shop-plain.service": "[Service]\nExecStart=/bin/true\n",
      "shop-web@.container": `${base}[Service]\nExecStartPre=/bin/true\n`,
      "shop-pin.container": `${base}\n\n[X-Flotilla-Pins]\nPin=image:${BUSYBOX} ${theirs}\n`,
    });
    const file = (name: string) => join(directory, name);
    const cases: [string[], string | RegExp][] = [
      [["start", file("shop-plain.service")], "shop-plain.service:2: ExecStart=: "],
      [["deploy", file("shop-web@.container")], "shop-web@.container:6: ExecStartPre=: "],
      [["start", file("shop-pin.container")], "does not have the pinned image"],
      [["run", "--rm", "--network=host", BUSYBOX, "true"], "Network=: the machine's network"],
      [["run", "--rm", "-v", "blog_data:/data", BUSYBOX, "true"], "cannot use volume blog_data"],
      [["run", "--rm", theirs.slice(7, 19), "true"], "has no image"],
      [["image", "inspect", `localhost/x@${theirs}`], "has no image"],
      [["image", "tag", "localhost/shop-web", "localhost/blog-web"], "cannot use image"],
      [["image", "build", context("FROM localhost/blog-web")], "has no image"],
      [
        [
          "image",
          "build",
          context(`FROM ${BUSYBOX}\nCOPY --from=localhost/x@${theirs} /version /`),
        ],
        "has no image",
      ],
      [
        ["image", "build", context(`FROM ${BUSYBOX}\nADD http://${cluster.client.ip}/ /x`)],
        "ADD cannot download",
      ],
      [["image", "build", "--network=host", context(`FROM ${BUSYBOX}`)], "machine's network"],
      [["exec", "blog-db@1.service", "true"], /project/],
    ];
    for (const [args, message] of cases)
      expect(await shop.refused(...args), args.join(" ")).toMatch(message);
    expect(await shop.ok("image", "ls")).not.toContain("blog");
  });

  it("keeps a project's tags and the cluster's registry login apart", async () => {
    const shared = await digestOf(BUSYBOX);
    await shop.ok("image", "tag", "localhost/shop-web", BUSYBOX);
    expect(await digestOf(BUSYBOX)).toBe(shared);
    expect(await shop.ok("image", "inspect", BUSYBOX)).toContain(
      await digestOf("localhost/shop-web:latest"),
    );
    await shop.ok("image", "rm", BUSYBOX);
    expect(await digestOf(BUSYBOX)).toBe(shared);

    const host = `${cluster.client.ip}:5000`;
    const directory = writeFiles(cluster.root, {
      // The password is "secret".
      htpasswd: "ada:$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW\n",
    });
    const settings = {
      version: "0.1",
      http: { addr: host },
      storage: { filesystem: { rootdirectory: directory } },
      auth: { htpasswd: { realm: "test", path: join(directory, "htpasswd") } },
    };
    writeFileSync(join(directory, "registry.yml"), JSON.stringify(settings));
    const [command, ...args] = [
      ...cluster.client.enter,
      "docker-registry",
      "serve",
      join(directory, "registry.yml"),
    ];
    registry = new RealProcess({ command, args, log: join(directory, "log") });
    await waitFor(
      "the registry",
      async () => (await cluster.onClient("curl", "-sf", host)).code === 0,
    );
    await cluster.ok("image", "login", "-u", "ada", "-p", "secret", host);
    await cluster.ok("image", "tag", "localhost/blog-web", `${host}/private`);
    await cluster.ok("image", "push", `${host}/private`);
    const digest = await digestOf("localhost/blog-web:latest");
    for (const name of [`${host}/private`, `${host}/private@${digest}`]) {
      expect(await shop.refused("image", "pull", name)).toMatch(/auth|login/);
      expect(await shop.refused("image", "build", context(`FROM ${name}`))).toMatch(/auth|login/);
    }
    await cluster.api.projects.changeGrants("shop", { grant: { images: [`${host}/private`] } });
    await shop.ok("image", "pull", `${host}/private`);
  });

  it("lets a CI credential build, deploy, run, read logs and roll back, under its own name", async () => {
    const once = [
      "run",
      "--rm",
      "-T",
      "--no-deps",
      "web",
      "sh",
      "-c",
      "wget -qO- db/owner; cat /site/*",
    ];
    expect(await shop.ok(...shop.compose, ...once)).toBe("shop-passwordshop-site");
    writeFileSync(join(shop.directory, "Dockerfile"), dockerfile("shop-v2"));
    await shop.ok(...shop.compose, "up", "--build");
    expect(await shop.ok(...shop.compose, "logs", "web")).toContain("shop-v2");
    await shop.ok(...shop.compose, "rollback");
    expect(await shop.inWeb("cat /version")).toBe("shop-v1\n");

    await waitFor("the audit trail", async () => {
      const entries = await cluster.api.audit({ caller: "shop-ci", limit: 1_000 });
      const wanted = ["build ok", "up ok", "run ok", "logs ok", "rollback ok"];
      expect(entries.map(({ action, outcome }) => `${action} ${outcome}`)).toEqual(
        expect.arrayContaining(wanted),
      );
      return true;
    });
  });
});
