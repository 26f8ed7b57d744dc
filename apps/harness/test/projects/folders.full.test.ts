// A credential that is limited to a project deploys a folder of units, through the library.
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "@flotilla/client";
import { deployFolder } from "@flotilla/deploy";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { writeFolder } from "../folders/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { tokenRelay } from "./limited-client.js";

let cluster: NetworkCluster;
let relay: ReturnType<typeof tokenRelay>;
let shop: Client;

const container = (project: string, lines = "") => `[Unit]
After=network-online.target
[Container]
Image=${BUSYBOX}
Exec=sleep 9999
StopSignal=SIGKILL
Network=${project}_net.network
${lines}
[Install]
WantedBy=default.target
`;

const filesOf = (project: string, version = "1") => ({
  [`${project}_net.network`]: "[Network]\n",
  [`${project}_data.volume`]: "[Volume]\n",
  [`${project}-db.container`]: container(project, `Volume=${project}_data.volume:/data`),
  [`${project}-web.container`]: container(
    project,
    `EnvironmentFile=web.env\nVolume=./site:/site:ro\n[Unit]\nRequires=${project}-db.container`,
  ),
  "web.env": `PASSWORD=${project}-${version}\n`,
  "site/index.html": `site-${version}`,
});

function deploy(api: Client, project: string, files: Record<string, string>) {
  const directory = join(cluster.root, "folders", project);
  rmSync(directory, { recursive: true, force: true });
  return deployFolder(api, { directory: writeFolder(directory, files), healthyMs: 0 });
}

async function credentialOf(project: string): Promise<Client> {
  await cluster.api.projects.create(project);
  await cluster.api.projects.changeGrants(project, { grant: { images: ["localhost/busybox"] } });
  const { token } = await cluster.api.createToken({ name: project, role: "deploy", project });
  return relay.as(token).api;
}

async function exec(api: Client, unit: string, script: string): Promise<string> {
  let text = "";
  for await (const line of api.exec(unit, { argv: ["sh", "-c", script] })) {
    if (line.type === "output") text += atob(line.data);
  }
  return text;
}

const namesOf = async (api: Client) => (await api.units()).map(({ name }) => name).sort();
const refusalOf = (deployed: Promise<unknown>) =>
  deployed.then(
    () => "it was deployed",
    ({ message, details = [] }) => [message, ...details].join("\n"),
  );

describe.runIf(canRunNetworkCluster)("a folder with a limited credential", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    relay = tokenRelay(cluster);
    await cluster.api.secrets.set("secret", "blog_key", "of blog");
    await deploy(cluster.api, "blog", filesOf("blog"));
    shop = await credentialOf("shop");
  }, 300_000);
  afterAll(async () => {
    await relay?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("runs confined, with its env file, its upload and its volume, and sees only itself", async () => {
    const { deployment } = await deploy(shop, "shop", filesOf("shop"));
    expect(deployment.phase).toBe("done");
    const read = "echo $PASSWORD $(cat /site/index.html) $(head -n1 /proc/self/uid_map)";
    expect(await exec(shop, "shop-web.service", read)).toMatch(/^shop-1 site-1 0 [1-9]\d* /);
    await exec(shop, "shop-db.service", "echo rows >/data/rows");

    expect(await namesOf(shop)).toEqual(["shop-db.service", "shop-web.service"]);
    const seen = [await shop.volumes.list(), await shop.secrets.list("secret")];
    expect(JSON.stringify([seen, await shop.network()])).not.toContain("blog");
  });

  it("applies an edit, removes a unit, and rolls back", async () => {
    await deploy(shop, "shop", filesOf("shop", "2"));
    const read = "echo $PASSWORD $(cat /site/index.html)";
    expect(await exec(shop, "shop-web.service", read)).toBe("shop-2 site-2\n");

    const { "shop-web.container": _web, ...withoutWeb } = filesOf("shop");
    expect((await deploy(shop, "shop", withoutWeb)).plan.removed).toEqual(["shop-web.service"]);
    expect(await namesOf(shop)).toEqual(["shop-db.service"]);

    const request = { action: "rollback" } as const;
    const id = "0123456789abcdef";
    await shop.deployments.submit("shop", id, { request });
    expect(await shop.deployments.wait("shop", id)).toMatchObject({ phase: "done" });
    expect(await exec(shop, "shop-web.service", read)).toBe("shop-2 site-2\n");
    expect(await exec(shop, "shop-db.service", "cat /data/rows")).toBe("rows\n");
  });

  it("runs a pod, a timer's job, a template and a path that a container writes to", async () => {
    const member = `[Container]\nImage=${BUSYBOX}\nExec=sleep 9999\nStopSignal=SIGKILL\n`;
    const tools = await credentialOf("tools");
    await deploy(tools, "tools", {
      "tools_net.network": "[Network]\n",
      "tools-site.pod": "[Pod]\nNetwork=tools_net.network\n[Install]\nWantedBy=default.target\n",
      "tools-app.container": `${member}Pod=tools-site.pod\n`,
      "tools-job.container": `${member}Network=tools_net.network\n[Service]\nType=oneshot\n`,
      "tools-job.timer": "[Timer]\nOnCalendar=yearly\n[Install]\nWantedBy=timers.target\n",
      "tools-worker@.container": `${container("tools")}DefaultInstance=1\n`,
      "tools-notes.container": container(
        "tools",
        "Volume=./notes:/notes\n[Unit]\nAfter=tools-site.pod",
      ),
      "notes/first": "seeded",
    });
    expect(await exec(tools, "tools-notes.service", "cat /notes/first")).toBe("seeded");
    expect(await exec(tools, "tools-app.service", "echo pod")).toBe("pod\n");
    expect(await exec(tools, "tools-worker@1.service", "echo one")).toBe("one\n");
    expect(await tools.unit("tools-job.timer")).toMatchObject({ desired: "launched" });
  });

  it.each([
    ["Volume=blog_data:/data", "cannot use volume blog_data"],
    ["Volume=blog_data:/data\n[X-Folder]\nSharedVolume=blog_data", "cannot use volume blog_data"],
    ["Network=blog_net", "cannot use network blog_net"],
    ["Network=default", "cannot use network default"],
    ["Secret=blog_key", "cannot use secret blog_key"],
    ["Volume=/srv:/srv:ro", "a path of the machine cannot be mounted"],
    ["EnvironmentFile=/srv/blog.env", "files of the machine cannot be read"],
    ["PublishPort=8080:80", "port 8080/tcp is not granted"],
    ["[Unit]\nRequires=blog-db.service", "cannot use unit blog-db.service"],
    ["[Install]\nRequiredBy=blog-db.service", "cannot use unit blog-db.service"],
    ["[Service]\nExecStartPre=/bin/true", "commands cannot run on the machine"],
  ])("is refused %j, at its place", async (lines, reason) => {
    const files = { ...filesOf("shop", "2"), "shop-x.container": container("shop", lines) };
    const refusal = await refusalOf(deploy(shop, "shop", files));
    expect(refusal).toMatch(new RegExp(`shop/shop-x\\.container:[89]: \\w+=: ${reason}`));
    expect(await cluster.api.findUnit("shop-x.service")).toBeUndefined();
  });

  it("takes neither another project's unit, nor its folder, nor a unit of the machine", async () => {
    const before = await cluster.api.unit("blog-db.service");
    const withBlog = { ...filesOf("shop", "2"), "blog-db.container": container("shop") };
    expect(await refusalOf(deploy(shop, "shop", withBlog))).toContain(
      "its name is outside project shop\n  hint: use a name that begins with shop-",
    );
    expect(await refusalOf(deploy(shop, "blog", filesOf("blog", "2")))).toContain("limited");
    const service = { "shop-x.service": "[Service]\nExecStart=/bin/true\n" };
    expect(await refusalOf(deploy(shop, "shop", { ...filesOf("shop"), ...service }))).toContain(
      "commands cannot run on the machine",
    );
    expect(await cluster.api.unit("blog-db.service")).toMatchObject({ content: before.content });
  });

  it("continues a folder that an admin has deployed, with its data", async () => {
    await exec(cluster.api, "blog-db.service", "echo posts >/data/posts");
    const blog = await credentialOf("blog");
    await waitFor("the owners", async () => (await namesOf(blog)).length === 2);
    await deploy(blog, "blog", filesOf("blog", "2"));
    expect(await exec(blog, "blog-web.service", "echo $PASSWORD")).toBe("blog-2\n");
    expect(await exec(cluster.api, "blog-db.service", "cat /data/posts")).toBe("posts\n");
  });

  it("cannot use a folder in which an admin has chosen other names", async () => {
    await deploy(cluster.api, "wiki", {
      "wiki_net.network": "[Network]\n",
      "app.container": container("wiki"),
    });
    const wiki = await credentialOf("wiki");
    expect(await refusalOf(deploy(wiki, "wiki", filesOf("wiki")))).toContain(
      "do not begin with wiki-",
    );
  });
});
