import { randomUUID } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createOpenStackProvider, loadOpenStackCredentials } from "@flotilla/cloud/openstack";
import { OpenStackStandIn } from "@flotilla/test-support/openstack";
import { describe, expect, it, vi } from "vitest";
import { waitFor } from "../../src/index.js";
import { mustRun, openstack } from "./commands.js";
import { Keystone } from "./keystone.js";
import { startNova } from "./nova.js";
import { hasOpenStack, LONG_MS, servicesOf, useCloud } from "./support.js";

vi.setConfig({ testTimeout: LONG_MS });

const OWNER = { cluster: "c1", pool: "web" };
const SIZE = { cpus: 2, memoryBytes: 4 * 2 ** 30 };
const SETTINGS = {
  image: "flotilla",
  flavor: "m1.medium",
  networks: ["private"],
  securityGroups: ["flotilla"],
  keyName: "operator",
  configDrive: "true",
};

const cloud = useCloud();

async function connect(environment, options = {}) {
  const { directory } = cloud;
  const places = { environment, directory, systemDirectory: directory };
  const credentials = await loadOpenStackCredentials(places);
  return createOpenStackProvider({ settings: SETTINGS, credentials, ...options });
}

function request(name: string) {
  return { name, tags: { ...OWNER, request: randomUUID() }, userData: "#cloud-config\n" };
}

describe.runIf(hasOpenStack)("Debian's Keystone", () => {
  it("accepts a password, with names in a domain or with IDs", async () => {
    const { variables, projectId } = await cloud.keystone.addAccount("names", "Sales");
    expect(await (await connect(variables)).check()).toEqual(SIZE);
    const { user_id } = await openstack(variables, "token", "issue");
    const { OS_AUTH_URL, OS_PASSWORD, OS_REGION_NAME } = variables;
    const ids = { OS_USER_ID: user_id, OS_PROJECT_ID: projectId, OS_PASSWORD, OS_REGION_NAME };
    const unversioned = { ...ids, OS_AUTH_URL: OS_AUTH_URL.replace("/v3", "") };
    expect(await (await connect(unversioned)).check()).toEqual(SIZE);

    for (const wrong of [{ OS_PASSWORD: "not-this-one" }, { OS_USER_DOMAIN_NAME: "Default" }]) {
      await expect((await connect({ ...variables, ...wrong })).check()).rejects.toMatchObject({
        code: "authentication",
        message: expect.stringContaining("requires authentication"),
      });
    }
  });

  it("accepts an application credential, by ID or name, until it is deleted", async () => {
    const { variables } = await cloud.keystone.addAccount("application");
    const verb = ["application", "credential"];
    const { id, secret } = await openstack(variables, ...verb, "create", "flotilla");
    const directory = mkdtempSync(join(cloud.directory, "config-"));
    const files = {
      OS_CLIENT_CONFIG_FILE: join(directory, "clouds.yaml"),
      OS_CLIENT_SECURE_FILE: join(directory, "secure.yaml"),
    };
    const common = `    auth_type: v3applicationcredential
    region_name: RegionOne
    auth:
      auth_url: ${cloud.keystone.url}`;
    writeFileSync(
      files.OS_CLIENT_CONFIG_FILE,
      `clouds:
  by-id:
${common}
      application_credential_id: "${id}"
  by-name:
${common}
      application_credential_name: flotilla
      username: application
      user_domain_name: Default
`,
    );
    const auth = { auth: { application_credential_secret: secret } };
    const secure = { clouds: { "by-id": auth, "by-name": auth } };
    writeFileSync(files.OS_CLIENT_SECURE_FILE, JSON.stringify(secure));

    // The client reads the same files in the same way.
    expect(await openstack({ ...files, OS_CLOUD: "by-id" }, "flavor", "list")).toHaveLength(3);
    const providers = [
      await connect({ ...files, OS_CLOUD: "by-id" }),
      await connect({ ...files, OS_CLOUD: "by-name" }),
    ];
    for (const provider of providers) expect(await provider.check()).toEqual(SIZE);

    await mustRun("openstack", [...verb, "delete", id], variables);
    for (const provider of providers) {
      await expect(provider.list(OWNER)).rejects.toMatchObject({ code: "authentication" });
    }
  });

  it("has a catalog from which the region and interface are chosen", async () => {
    const { variables } = await cloud.keystone.addAccount("regions");
    await using other = await OpenStackStandIn.start({ keystone: cloud.keystone.url });
    await cloud.keystone.register("RegionTwo", servicesOf(other), "internal");
    const second = { ...variables, OS_REGION_NAME: "RegionTwo" };
    await expect((await connect(second)).check()).rejects.toMatchObject({
      message: "the catalog has no public compute endpoint in the region RegionTwo",
    });
    await (await connect({ ...second, OS_INTERFACE: "internal" })).create(request("far"));
    expect(other.compute.servers).toMatchObject([{ name: "far" }]);
    expect(await (await connect(variables)).list(OWNER)).toEqual([]);
  });

  it("lets a token expire, and the provider gets a new one", async () => {
    await using keystone = await Keystone.start(mkdtempSync(join(cloud.directory, "short-")), 20);
    await using standIn = await OpenStackStandIn.start({ keystone: keystone.url });
    await keystone.register("RegionOne", servicesOf(standIn));
    const { variables, name, password } = await keystone.addAccount("short");
    // With a stopped clock, only the refusal tells the provider of the expiry.
    const provider = await connect(variables, { now: () => 0 });
    await provider.create(request("before"));

    const headers = { "x-auth-token": await keystone.signIn(name, password) };
    await waitFor(
      "a later token to expire",
      async () => {
        const response = await fetch(`${standIn.url}/compute/v2.1/servers`, { headers });
        return response.status === 401;
      },
      { intervalMs: 1000, timeoutMs: 180_000 },
    );
    standIn.requests.length = 0;
    await provider.create(request("after"));
    expect(standIn.requests[1]).toBe(standIn.requests[0]);
    expect(standIn.compute.servers.map(({ name }) => name)).toEqual(["after", "before"]);
  });
});

describe.runIf(hasOpenStack)("Debian's openstack client", () => {
  it("creates, lists, shows and deletes servers of the stand-in, in its own project", async () => {
    const { variables } = await cloud.keystone.addAccount("client");
    const { variables: neighbour } = await cloud.keystone.addAccount("neighbour");
    const provider = await connect(variables);
    const { id } = await provider.create(request("web-1"));
    for (const name of ["web-2", "web-3"]) await provider.create(request(name));
    // The client reads only the first page of flavors.
    cloud.standIn.inventory.pageSize = 3;

    const file = join(cloud.directory, "user-data");
    writeFileSync(file, "#cloud-config\nhostname: manual\n");
    const create = [
      ...["server", "create", "--image=debian-12", "--flavor=m1.medium", "--network=private"],
      ...["--security-group=flotilla", "--key-name=operator", `--user-data=${file}`, "manual"],
    ];
    const manual = await openstack(variables, ...create);
    expect(cloud.standIn.compute.servers[0]).toMatchObject({
      id: manual.id,
      userData: "#cloud-config\nhostname: manual\n",
    });
    // Four servers fill more than one page.
    expect(await openstack(variables, "server", "list", "--limit=-1")).toMatchObject(
      ["manual", "web-3", "web-2", "web-1"].map((Name) => ({
        Name,
        Status: "ACTIVE",
        Flavor: "m1.medium",
      })),
    );
    expect(await openstack(variables, "server", "show", "web-1")).toMatchObject({
      id,
      config_drive: "True",
      properties: { "flotilla-cluster": "c1", "flotilla-pool": "web" },
    });

    expect(await openstack(neighbour, "server", "list")).toEqual([]);
    await expect(mustRun("openstack", ["server", "delete", id], neighbour)).rejects.toThrow(
      /No server with a name or ID/,
    );
    cloud.standIn.compute.quota = 4;
    await expect(openstack(variables, ...create)).rejects.toThrow(/Quota exceeded.*HTTP 403/);
    await mustRun("openstack", ["server", "delete", "--wait", "web-1"], variables);
    expect(await provider.list(OWNER)).toMatchObject([{ name: "web-3" }, { name: "web-2" }]);
  });
});

describe.runIf(hasOpenStack)("Debian's Nova API, without a compute host", () => {
  it("creates, paginates, fails and deletes servers as the provider expects", async () => {
    const { keystone, standIn, directory } = cloud;
    const { compute: _, ...lookups } = servicesOf(standIn);
    await keystone.register("Real", lookups);
    await using nova = await startNova(directory, keystone, "Real");
    await keystone.register("Real", { compute: nova.url });
    const post = async (name: string, password: string, path: string, body: unknown) => {
      const token = await keystone.signIn(name, password);
      const headers = { "x-auth-token": token, "content-type": "application/json" };
      const options = { method: "POST", headers, body: JSON.stringify(body) };
      const response = await fetch(nova.url + path, options);
      expect(response.ok, await response.text()).toBe(true);
    };
    for (const { id, name, vcpus, ram, disk } of standIn.inventory.flavors) {
      const flavor = { id, name, vcpus, ram, disk };
      await post("admin", keystone.adminPassword, "/flavors", { flavor });
    }
    const [own, neighbour] = [await keystone.addAccount("own"), await keystone.addAccount("other")];
    const provider = await connect({ ...own.variables, OS_REGION_NAME: "Real" });
    await expect(provider.check()).rejects.toThrow("cannot find the keypair operator");
    await post(own.name, own.password, "/os-keypairs", { keypair: { name: "operator" } });
    expect(await provider.check()).toEqual(SIZE);

    const largest = { ...request("web-1"), userData: "#".repeat(49_149) };
    const servers = [await provider.create(largest)];
    expect(await provider.list(OWNER)).toMatchObject([{ id: servers[0].id, tags: largest.tags }]);
    servers.unshift(await provider.create(request("web-2")));
    servers.unshift(await provider.create(request("web-3")));
    const fault = "No valid host was found. There are not enough hosts available.";
    await expect
      .poll(async () => (await provider.list(OWNER)).sort((a, b) => b.name.localeCompare(a.name)))
      .toEqual(servers.map((server) => ({ ...server, state: "failed", fault })));
    await expect(provider.create(request("web-4"))).rejects.toMatchObject({
      code: "quota",
      message: expect.stringContaining("already used 3 of 3 instances"),
    });

    const other = await connect({ ...neighbour.variables, OS_REGION_NAME: "Real" });
    expect(await other.list(OWNER)).toEqual([]);
    await other.delete(servers[0]);
    const mistaken = { id: servers[0].id, tags: servers[1].tags };
    await expect(provider.delete(mistaken)).rejects.toMatchObject({ code: "invalid" });
    expect(await provider.list(OWNER)).toHaveLength(3);

    for (const server of [...servers, ...servers]) await provider.delete(server);
    await expect.poll(() => provider.list(OWNER)).toEqual([]);
  });
});
