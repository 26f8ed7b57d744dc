import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { FLOTILLA, waitFor } from "../../src/index.js";
import { script } from "../compose/test-project.js";
import { writeFiles } from "../images/support.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";

function writeProject(directory: string, name: string, version: number): string[] {
  const web = script(`echo ${name} ${version}; exec httpd -f -p 8080`, {
    image: undefined,
    build: ".",
    volumes: ["data:/data", "/scratch", "./seed:/seed", "./state:/var/lib/state"],
    secrets: ["key"],
    "x-flotilla": { ingress: `${name}.localhost 8080 tls=off` },
  });
  const secrets = { key: { file: "./key" } };
  const file = join(directory, "compose.yaml");
  writeFileSync(file, JSON.stringify({ services: { web }, volumes: { data: {} }, secrets }));
  return ["compose", "-p", name, "-f", file];
}

it.runIf(canRunNetworkCluster)(
  "the everyday commands work with a context that is limited to a project",
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 1 }));
    await cluster.loadBusybox();
    const files = { Dockerfile: `FROM ${BUSYBOX}\n`, key: "hunter2", "seed/file": "seeded" };
    const [own, other] = [writeFiles(cluster.root, files), writeFiles(cluster.root, files)];
    await cluster.ok(...writeProject(other, "bank", 1), "up", "-d");
    const line = await cluster.ok(..."context create ci --role deploy --project shop".split(" "));
    await cluster.ok(..."project create shop".split(" "));
    await cluster.ok(
      ..."project grant shop --host shop.localhost --image localhost/busybox".split(" "),
    );

    const env = { XDG_CONFIG_HOME: writeFiles(cluster.root, {}) };
    const [enter, ...command] = [...cluster.client.enter, process.execPath, FLOTILLA];
    async function ok(...args: string[]): Promise<string> {
      const result = await run(enter, [...command, ...args], { env, timeoutMs: 300_000 });
      const output = result.stdout + result.stderr;
      expect(result.code, `${args.join(" ")}: ${output}`).toBe(0);
      expect(output, args.join(" ")).not.toContain("bank");
      return output;
    }
    await ok(...line.trim().split(" ").slice(1));
    const shop = writeProject(own, "shop", 1);
    const compose = (...args: string[]): Promise<string> => ok(...shop, ...args);

    await compose("build");
    await compose("pull");
    await compose("up", "-d");
    expect(await compose("ps")).toContain("web");
    expect(await compose("logs")).toContain("shop 1");
    const cat = ["cat", "/run/secrets/key", "/seed/file"];
    expect(await compose("exec", "-T", "web", ...cat)).toBe("hunter2seeded");
    await compose("cp", join(own, "key"), "web:/data/copy");
    expect(await compose("run", "--rm", "web", "cat", "/data/copy")).toContain("hunter2");
    await compose("cp", "web:/data/copy", join(own, "back"));
    expect(readFileSync(join(own, "back"), "utf8")).toBe("hunter2");

    const unit = "shop-web@1.service";
    for (const [args, shown] of [
      [["status", unit], "active"],
      [["list-units"], unit],
      [["volume", "ls"], "shop_data"],
      [["secret", "ls"], "compose.shop."],
      [["image", "ls"], "localhost/shop-web"],
      [["ingress", "ls"], "shop.localhost"],
      [["network", "ls"], "shop_default"],
      [["network", "services"], "web"],
    ] as const) {
      expect(await ok(...args)).toContain(shown);
    }
    await ok("secret", "set", "shop_token", join(own, "key"));
    await ok("secret", "rm", "shop_token");

    await compose("restart");
    await compose("stop");
    await compose("start");
    writeProject(own, "shop", 2);
    await compose("up", "-d");
    expect(await compose("history")).toContain("ci");
    await compose("rollback");
    await waitFor(
      "the first version",
      async () =>
        (await compose("logs"))
          .trimEnd()
          .match(/shop \d/g)
          ?.at(-1) === "shop 1",
    );
    await compose("down", "-v");
    const volumes = await waitFor("the deletions", async () => {
      const all = await cluster.api.volumes.list();
      return all.every(({ state }) => state !== "deleting") && all;
    });
    // The copy of the bind mount is kept.
    expect(volumes.filter((one) => !/bank/.test(one.name + one.units))).toHaveLength(1);
    expect((await cluster.api.states()).map(({ name }) => name)).toContain("bank-web@1.service");
  },
  600_000,
);
