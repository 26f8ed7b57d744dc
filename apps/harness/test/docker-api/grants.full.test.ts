import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { script, testProject } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { DockerSocket, READ_ONLY } from "./socket.js";

const idle = (machine, more = {}) =>
  script("exec sleep 1000", { "x-flotilla": { machine }, ...more });
const reader = (machine, more = {}) => idle(machine, { volumes: [READ_ONLY], ...more });
const SETTINGS = ["ACME_HOST=admin.example", "NETWORK_ACCESS=internal"];

describe.runIf(canRunNetworkCluster)("an admin's grants on Docker's socket", () => {
  let [cluster, site, firstUp, proxy, viewer] = [];
  let tokens = 0;

  const socketOf = (service) => DockerSocket.of(cluster, `${service}@1.service`);
  const variablesAt = async (socket, name) =>
    (await socket.get(`/containers/${name}/json`)).Config?.Env;
  const execStatus = async (socket) =>
    (await socket.call("POST /containers/site-admin-1/exec", { Cmd: ["true"] })).status;
  const refusals = async () =>
    (await cluster.api.doctor()).findings.filter(({ code }) => code === "docker-call-refused");

  /** Runs the command that a hint names for the proxy. */
  function follow(hint) {
    const [, command] = /flotilla (docker socket site\/proxy --grant \w+)/.exec(hint);
    return cluster.ok(...command.split(" "));
  }

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags: ["--machine-ttl=15"] });
    await cluster.loadBusybox();
    site = testProject(cluster, "site", { "admin.env": SETTINGS.join("\n") });
    site.write({
      admin: idle("n1", { env_file: "admin.env", environment: { VIRTUAL_HOST: "admin.example" } }),
      proxy: reader("n2"),
      viewer: reader("n2"),
    });
    firstUp = await site.run("up");
    await site.ok("up", "--accept", "hidden-setting:admin");
    [proxy, viewer] = [await socketOf("site-proxy"), await socketOf("site-viewer")];
    await waitFor("the site", async () => (await proxy.names()).includes("site-admin-1"));
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("reports a refused call, until the hint's command has granted control", async () => {
    expect(await execStatus(proxy)).toBe(403);
    const [finding] = await refusals();
    expect(finding).toMatchObject({
      where: "site-proxy@1.service",
      what: expect.stringContaining("POST /containers/site-admin-1/exec"),
    });

    await follow(finding.hint);
    await expect.poll(() => execStatus(proxy)).toBe(201);
    expect(await proxy.exec("site-admin-1", "echo", "reloaded")).toBe("reloaded\n");
    expect(await refusals()).toEqual([]);
    expect(await execStatus(viewer)).toBe(403);
    expect(await variablesAt(proxy, "site-admin-1")).not.toContain(SETTINGS[0]);

    await cluster.ok("docker", "socket", "site/proxy", "--revoke", "control");
    await expect.poll(() => execStatus(proxy)).toBe(403);
  });

  it("names the proxy's hidden settings, and shows them once they are granted", async () => {
    expect(firstUp.code).toBe(1);
    expect(firstUp.stderr).toMatch(/cannot read ACME_HOST, NETWORK_ACCESS/);
    await follow(firstUp.stderr);
    await expect
      .poll(() => variablesAt(proxy, "site-admin-1"))
      .toEqual(expect.arrayContaining([...SETTINGS, "VIRTUAL_HOST=admin.example"]));
    expect(await variablesAt(viewer, "site-admin-1")).not.toContain(SETTINGS[0]);
    expect(await execStatus(proxy)).toBe(403);

    const { stdout, stderr } = await site.run("up");
    expect(stderr).not.toContain("ACME_HOST");
    expect(stdout).toMatch(/socket +proxy +read: .*granted: variables/);

    await cluster.ok("docker", "socket", "site/proxy", "--revoke", "variables");
    await expect.poll(() => variablesAt(proxy, "site-admin-1")).not.toContain(SETTINGS[0]);
  });

  /** Runs the CLI with a new token. */
  async function flotillaAs(credential, line) {
    const { token } = await cluster.api.createToken({ name: `t${++tokens}`, ...credential });
    const [manager] = cluster.machines;
    const variables = [
      `FLOTILLA_ENDPOINT=${manager.addresses.api}`,
      `FLOTILLA_CA_FILE=${manager.tls.caFile}`,
      `FLOTILLA_TOKEN=${token}`,
    ];
    return manager.exec("env", ...variables, process.execPath, FLOTILLA, ...line.split(" "));
  }

  it("lets only an admin grant and revoke, and records that", async () => {
    const granted = await flotillaAs(
      { role: "admin" },
      "docker socket site/viewer --grant control",
    );
    expect(granted.stdout).toBe("Granted control to site/viewer\n");

    for (const credential of [
      { role: "read" },
      { role: "deploy" },
      { role: "deploy", project: "site" },
    ]) {
      for (const option of ["--grant variables", "--revoke control"]) {
        const result = await flotillaAs(credential, `docker socket site/viewer ${option}`);
        expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining("admin") });
      }
    }
    expect((await cluster.api.dockerSocket.get()).grants).toEqual([
      { project: "site", service: "viewer", rights: ["control"] },
    ]);
    const entry = (await cluster.api.audit({})).find(
      ({ action }) => action === "docker-socket grant",
    );
    for (const part of [/site/, /proxy|viewer/, /right=/])
      expect(`${entry.target} ${entry.details}`).toMatch(part);
  });

  it.each([
    ["viewer --grant control", "expected PROJECT/SERVICE"],
    ["site/viewer --grant host", "use control or variables"],
    ["Site/viewer --grant control", "the name of a project"],
    ["site/viewer --revoke variables", "it was not granted"],
  ])("refuses %s", async (words, message) => {
    const result = await flotillaAs({ role: "admin" }, `docker socket ${words}`);
    expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining(message) });
  });

  it("keeps a limited credential's service in its project, and drops its grants with that", async () => {
    const guest = testProject(cluster, "guest", { "own.env": "OWN=1" }, true);
    guest.write({ tool: reader("n2", { env_file: "own.env" }) });
    await guest.ok("up");
    await cluster.ok("docker", "socket", "guest/tool", "--grant=variables", "--grant=control");
    await cluster.ok("docker", "socket", "site/proxy", "--grant=variables");

    const tool = await socketOf("guest-tool");
    await expect.poll(() => variablesAt(tool, "guest-tool-1")).toContain("OWN=1");
    expect((await tool.call("GET /containers/site-admin-1/json")).status).toBe(404);
    await expect.poll(() => execStatus(tool)).toBe(404);
    // Its variables must not configure the proxy of another project.
    await expect.poll(() => variablesAt(proxy, "site-admin-1")).toContain(SETTINGS[0]);
    expect(await variablesAt(proxy, "guest-tool-1")).toEqual([]);

    await cluster.ok("docker", "network", "create", "unused");
    await expect.poll(async () => (await proxy.call("GET /networks/unused")).status).toBe(200);
    expect((await tool.call("GET /networks/unused")).status).toBe(404);

    const { stdout } = await flotillaAs({ role: "read", project: "guest" }, "docker socket");
    expect(stdout).toMatch(/guest\/tool\s+control, variables/);
    expect(stdout).not.toContain("site");

    await guest.ok("down", "-v");
    for (const name of ["guest", `t${tokens}`]) await cluster.ok("token", "revoke", name);
    await cluster.ok("project", "rm", "guest");
    await expect.poll(() => cluster.ok("docker", "socket")).not.toContain("guest");
  });
});
