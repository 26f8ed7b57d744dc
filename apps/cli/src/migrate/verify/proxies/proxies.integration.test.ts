// The real nginx and Caddy read the same files, so a site that is found must also answer.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { freePorts, waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { folderWith } from "../../../../test/folder.js";
import { recordHostProxies } from "../answers.js";
import { ask } from "../probe.js";
import { familyOf, listProcesses } from "../processes.js";
import { parseSiteUrl, recordUrls } from "../urls.js";
import { configuredSites } from "./index.js";

const [NGINX, CADDY] = ["/usr/sbin/nginx", "/usr/bin/caddy"];

/** Starts an application that answers with status 204, or with the one that its path names. */
async function startApplication(): Promise<string> {
  const server = createServer(({ url }, response) =>
    response.writeHead(Number(url.slice(1)) || 204).end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return `127.0.0.1:${server.address().port}`;
}

/** Starts a proxy, and returns the recorded sites that lead to the application. */
async function sitesOf(command: string[], cwd: string, port: number, variables = {}) {
  const env = { HOME: cwd, ...variables };
  const proxy = spawn(command[0], command.slice(1), { cwd, env, stdio: "ignore" });
  const exited = once(proxy, "exit");
  onTestFinished(async () => {
    proxy.kill();
    await exited;
  });
  const probe = { protocol: "http", address: "127.0.0.1", port, host: "a.test" } as const;
  await waitFor("the proxy", async () => (await ask(probe)) === 204);

  return async () => {
    const answers = await recordHostProxies(familyOf(proxy.pid, await listProcesses()));
    const served = answers.filter(({ answer }) => answer === 204);
    return served.map(({ probe: { host = "", path = "/" } }) => host + path).sort();
  };
}

it.runIf(existsSync(NGINX))("finds nginx's names and locations in included files", async () => {
  const [[port], application] = [await freePorts(1), await startApplication()];
  const [listen, pass] = [`listen 127.0.0.1:${port};`, `proxy_pass http://${application};`];
  const folder = folderWith({
    "nginx.conf": `daemon off; pid nginx.pid; error_log stderr; events {}
      http {
        access_log off; ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path tmp;`).join("")}
        log_format json '{"a": "# }"}';
        server { ${listen} server_name _; return 404; location /never { return 404; } }
        include enabled/*.conf; include none[.]conf; # include available/*;
      }`,
    "available/a": `server { ${listen} location / { set $a \${host}x; include pass; }
      server_name a.test "b.test" # c.test
        .d.test media.* "~^re\\d{2}$" *.wild.test; }`,
    "available/off": `server { ${listen} server_name off.test; location / { ${pass} } }`,
    "enabled/e.conf": `server { ${listen} server_name e.test; location / { return 404; }
      location ^~ /app/ { ${pass} } location ~ \\.php$ { ${pass} } }`,
    pass,
  });
  symlinkSync(join(folder, "available/a"), join(folder, "enabled/a.conf"));
  const command = [NGINX, "-e", "stderr", "-p", folder, "-c", join(folder, "nginx.conf")];
  const find = await sitesOf(command, folder, port);
  const expected = ["a.test/", "b.test/", "d.test/", "e.test/app/", "media.invalid/"];
  expect(await find()).toEqual(expected);

  // nginx would refuse the first file at its next start, but runs until then.
  writeFileSync(join(folder, "enabled/loop.conf"), "include enabled/loop.conf; }} '");
  writeFileSync(join(folder, "enabled/blocklist.conf"), "deny 192.0.2.1;".repeat(200_000));
  expect(await find()).toContain("a.test/");
});

it.runIf(existsSync(CADDY))("finds a Caddyfile's sites, with snippets and variables", async () => {
  const [[port], application] = [await freePorts(1), await startApplication()];
  const folder = folderWith({
    Caddyfile: `{\nadmin off\nauto_https off\nhttp_port ${port}\n}
      (site) {\nhttp://{args.0} {\nbind 127.0.0.1\nreverse_proxy ${application}\n}\n}
      import site a.test
      import site {$DOMAIN}
      http://*.wild.test {\nbind 127.0.0.1
        @app host app.wild.test
        handle @app {\nreverse_proxy /api/* ${application}\n}\n}`,
  });
  const find = await sitesOf([CADDY, "run"], folder, port, { DOMAIN: "b.test" });
  await waitFor("the saved configuration", async () => (await find()).length > 0);
  expect(await find()).toEqual(["a.test/", "app.wild.test/api/", "b.test/"]);
});

it.each([
  [[], {}, "a.test/ b.test/ c.test/api"],
  [["--configFile=none.yml", "--providers.file.filename", "old.yml"], {}, "old.test/"],
  [["--configFile", "none.yml"], { TRAEFIK_PROVIDERS_FILE_DIRECTORY: "routes/more" }, "c.test/api"],
])("finds Traefik's routers under the options %j and variables %j", async (args, env, expected) => {
  const router = (rule: string) => `http:\n  routers:\n    a:\n      rule: "${rule}"\n`;
  const cwd = folderWith({
    "traefik.yml": 'providers:\n  file:\n    # filename: old.yml\n    directory: "routes"\n',
    "none.yml": "log: {}\n",
    "old.yml": router("Host(`old.test`)"),
    "routes/a.yml": `${router("Host(`a.test`) || Host(`b.test`)")}# rule: Host(\`off.test\`)\n`,
    "routes/a.yml.bak": router("Host(`off.test`)"),
    "routes/more/c.toml": '[http.routers.c]\nrule = "Host(`c.test`) && PathPrefix(`/api`)"\n',
  });
  // This process only has Traefik's arguments, variables and directory.
  const standIn = spawn("/bin/sh", ["-c", "echo; read line", ...args], { cwd, env });
  onTestFinished(() => void standIn.kill());
  await once(standIn.stdout, "data");
  const sites = await configuredSites({ pid: standIn.pid, parent: process.pid, name: "traefik" });
  expect(sites.map(({ host, path }) => host + path).join(" ")).toBe(expected);
});

it("records a given URL, and refuses one that could not be compared", async () => {
  const application = await startApplication();
  const record = (path: string) => recordUrls([parseSiteUrl(`http://${application}${path}`)]);
  expect(await record("/401")).toMatchObject([{ probe: { path: "/401" }, answer: 401 }]);
  await expect(record("/502")).rejects.toThrow("it gives status 502 now");
  for (const text of ["shop.test", "shop.test:80", "ftp://shop.test"])
    expect(() => parseSiteUrl(text)).toThrow("is no HTTP or HTTPS address");
  expect(() => parseSiteUrl("https://ann:hunter2@shop.test")).toThrow(/password for shop.test$/);
});
