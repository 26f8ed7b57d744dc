import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { canServeGit, checked, confined, Forge, settled } from "./servers.js";
import { expectFollow, findingsOf, grant, page, web } from "./site.js";

let cluster: NetworkCluster;
let forge: Forge;

describe.runIf(canRunNetworkCluster && canServeGit).concurrent("a project that follows Git", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    forge = await Forge.start(cluster.root, cluster.client);
    await cluster.loadBusybox();
  });
  afterAll(async () => {
    await forge?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("serves a push over SSH, reports a broken one, and is repaired by a revert", async () => {
    const { api } = cluster;
    const repository = forge.repository("site");
    const services = { web: web({ ports: ["8081:80"], volumes: ["./html:/www:ro"] }) };
    repository.push({ "compose.yaml": { services }, "html/index.html": "one" });
    await grant(cluster, "site", 8081);

    const { deployKey } = await api.git.follow("site", {
      url: repository.sshUrl,
      intervalMs: 5_000,
    });
    expectFollow(await settled(api, "site"), {
      state: "unreachable",
      obstacle: { reason: "no-access" },
      hostKey: forge.hostKey,
    });
    forge.authorize(deployKey);
    expectFollow(await checked(api, "site"), { state: "current", branch: "main" });
    expect(await page(cluster, 8081)).toBe("one");

    // No check is asked for here.
    const second = repository.push({ "html/index.html": "two" }, "Say two");
    const { deployed } = await settled(api, "site", second);
    expect(deployed).toMatchObject({ id: second, subject: "Say two" });
    expect(await page(cluster, 8081)).toBe("two");

    repository.push({ "html/index.html": "broken" });
    expectFollow(await checked(api, "site"), { state: "failed", deployed });
    expect(await findingsOf(cluster, "site")).toMatchObject([{ code: "git-commit-failed" }]);
    expect(await page(cluster, 8081)).toBe("two");

    const revert = repository.revert();
    expectFollow(await checked(api, "site"), {
      state: "current",
      deployed: { id: revert },
    });
    expect(await findingsOf(cluster, "site")).toEqual([]);
  });

  it("keeps the data and the .env of a running project, and deploys its tracked files over HTTPS", async () => {
    const { api } = cluster;
    const volumes = ["./index.html:/www/index.html:ro", "./data:/www/data"];
    const services = { web: web({ ports: ["8082:80"], volumes, env_file: ".env" }) };
    const files = { "index.html": "one", "data/orders": "17", ".env": "PASSWORD=untracked\n" };
    const app = shellProject(cluster, "shop", { services }, files);
    await app.ok("flotilla compose up");
    const repository = forge.repository("shop");
    repository.push({ "compose.yaml": app.read("compose.yaml"), "index.html": "one" });
    await grant(cluster, "shop", 8082);
    const units = async () => (await api.units()).filter(({ name }) => name.startsWith("shop-"));
    const before = (await units()).map(({ name, hash }) => ({ name, hash }));

    await api.git.follow("shop", { url: repository.httpsUrl, token: forge.token, ca: forge.ca });
    expectFollow(await confined(api, "shop"), { state: "current" });
    expect(await units()).toMatchObject(before);

    repository.push({ "index.html": "two" });
    expectFollow(await checked(api, "shop"), { state: "current" });
    const script = "cat /www/index.html; echo $PASSWORD; echo 8 >>/www/data/orders";
    expect(await app.ok(`flotilla compose exec -T web sh -c '${script}'`)).toBe("twountracked\n");
    expect([app.read("data/orders"), app.read("index.html")]).toEqual(["178\n", "one"]);
  });
});
