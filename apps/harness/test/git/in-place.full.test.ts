// A followed project whose application keeps its data beside tracked files, as Home Assistant does.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { publicly } from "./commands.js";
import { canServeGit, checked, confined, Forge, settled } from "./servers.js";
import { expectFollow, grant } from "./site.js";

const model = (version: string, name = "home", volumes = ["./config:/config"]) => ({
  name,
  services: {
    app: script("exec sleep 9999", {
      deploy: { update_config: { monitor: "0s" } },
      environment: { VERSION: version },
      volumes,
    }),
  },
});

describe.runIf(canRunNetworkCluster && canServeGit)("a writable path in place", () => {
  let cluster: NetworkCluster;
  let forge: Forge;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    await cluster.loadBusybox();
    forge = await Forge.start(cluster.root, cluster.client);
  }, 300_000);
  afterAll(async () => {
    await forge?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("makes a commit wait until the machine has its edit", { timeout: 300_000 }, async () => {
    const [n1] = cluster.machines;
    const tracked = { "config/configuration.yaml": "one\n", "config/scenes.yaml": "none\n" };
    const project = shellProject(cluster, "home", model("1"), { ...tracked, "config/home.db": "" });
    await grant(cluster, "home");
    await project.ok("flotilla compose up -d");
    const repository = forge.repository("public-home");
    repository.push({ "compose.yaml": model("1"), ...tracked });
    await n1.ok("git", "follow", "home", ...publicly(forge, repository), "--no-block");
    await confined(n1.api, "home");
    const pushed = (files: object) => settled(n1.api, "home", repository.push(files));

    // The application's own change of a tracked file is no edit of the commit.
    await project.ok("echo evening >config/scenes.yaml");
    expectFollow(await pushed({ "compose.yaml": model("2") }), { state: "current" });

    expectFollow(await pushed({ "config/configuration.yaml": "two\n" }), {
      state: "waiting",
      obstacle: { consequences: [{ name: "unapplied-edit:./config" }] },
    });
    expect(project.read("config/configuration.yaml")).toBe("one\n");

    await project.ok("echo two >config/configuration.yaml");
    expectFollow(await checked(n1.api, "home"), { state: "current" });
    expect(project.read("config/scenes.yaml")).toBe("evening\n");
  });

  it("is replaced without a question only if nobody has written to it", {
    timeout: 300_000,
  }, async () => {
    const [n1] = cluster.machines;
    const compose = model("1", "dns", ["./a.yaml:/a.yaml", "./b.yaml:/b.yaml"]);
    const tracked = { "a.yaml": "one\n", "b.yaml": "one\n" };
    const project = shellProject(cluster, "dns", compose, tracked);
    await grant(cluster, "dns");
    await project.ok("flotilla compose up -d");
    const repository = forge.repository("public-dns");
    repository.push({ "compose.yaml": compose, ...tracked });
    await n1.ok("git", "follow", "dns", ...publicly(forge, repository), "--no-block");
    await confined(n1.api, "dns");
    const pushed = (files: object) => settled(n1.api, "dns", repository.push(files));
    await untilRunIn(n1.api, "dns-app@1", "echo setting >>/b.yaml");

    expectFollow(await pushed({ "a.yaml": "two\n" }), { state: "current" });
    expectFollow(await pushed({ "b.yaml": "two\n" }), {
      state: "waiting",
      obstacle: { consequences: [{ name: "abandoned-data:./b.yaml" }] },
    });
    expect(await untilRunIn(n1.api, "dns-app@1", "cat /a.yaml /b.yaml")).toBe(
      "two\none\nsetting\n",
    );
  });
});
