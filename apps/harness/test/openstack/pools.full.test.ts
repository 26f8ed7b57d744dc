import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fault } from "@flotilla/test-support/openstack";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { waitFor } from "../../src/index.js";
import { type Machine, Site } from "../membership/machines.js";
import { ISOLATED, mustRun, openstack } from "./commands.js";
import { DaemonHypervisor } from "./hypervisor.js";
import type { Account } from "./keystone.js";
import { hasOpenStack, LONG_MS, useCloud } from "./support.js";

vi.setConfig({ testTimeout: LONG_MS });

const CREATE = /^POST \/compute\/v2.1\/servers$/;
const POOL = [
  ...["pool", "create", "web", "--provider=openstack", "--image=flotilla", "--flavor=m1.medium"],
  ...["--network=private", "--security-group=flotilla", "--key-name=operator"],
];

interface Tenant {
  readonly account: Account;
  readonly manager: Machine;
}

const cloud = useCloud();
const site = new Site();
const hypervisor = new DaemonHypervisor(site);
let blue: Tenant;
let green: Tenant;
let greenSecret: string;

const until = <T>(what: string, condition: () => T | Promise<T>) =>
  waitFor(what, condition, { timeoutMs: 400_000, intervalMs: 200 });
const serversOf = ({ account }: Tenant) =>
  cloud.standIn.compute.servers.filter(({ projectId }) => projectId === account.projectId);
const poolOf = async ({ manager }: Tenant) => (await manager.api.pools.list())[0];

/** Waits until the pool has exactly so many machines, all up. Returns their names. */
function ready(tenant: Tenant, count: number): Promise<string[]> {
  return until(`${count} machines in ${tenant.account.name}`, async () => {
    const { machines } = await poolOf(tenant);
    expect(machines).toMatchObject(Array(count).fill({ state: "ready", up: true }));
    return machines.map(({ name }) => name).sort();
  });
}

function problem(tenant: Tenant, code: string) {
  return until(`the problem ${code}`, async () =>
    (await poolOf(tenant)).problems.find((each) => each.code === code),
  );
}

beforeAll(async () => {
  cloud.standIn.compute.hypervisor = hypervisor;
  const start = async (name: string): Promise<Tenant> => {
    const manager = await site.local(name);
    Object.assign(manager.env, ISOLATED);
    await manager.init();
    return { manager, account: await cloud.keystone.addAccount(name) };
  };
  [blue, green] = [await start("blue"), await start("green")];
}, LONG_MS);

afterAll(async () => {
  await cloud.standIn.compute.clear();
  await site[Symbol.asyncDispose]();
});

// Each test continues from the one before.
describe.runIf(hasOpenStack)("two tenants with a pool of the same name", () => {
  it("are refused a pool with a wrong password or image", async () => {
    const { manager, account } = blue;
    Object.assign(manager.env, account.variables, { OS_PASSWORD: "not-this-one" });
    const refused = await manager.flotilla(...POOL);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("HTTP 401") });
    expect(refused.stderr).not.toContain("not-this-one");

    Object.assign(manager.env, account.variables);
    const { stderr } = await manager.flotilla(...POOL, "--image=windows");
    expect(stderr).toMatch(/cannot find the image windows\n.*openstack image list/);
    expect(await manager.api.pools.list()).toEqual([]);
  });

  it("each get machines, with a password or an application credential", async () => {
    await blue.manager.ok(...POOL, "--min=2");

    const verb = ["application", "credential", "create", "flotilla"];
    const { id, secret } = await openstack(green.account.variables, ...verb);
    greenSecret = secret;
    const file = join(green.manager.home, "clouds.yaml");
    writeFileSync(
      file,
      `clouds:
  green:
    auth_type: v3applicationcredential
    auth:
      auth_url: ${cloud.keystone.url}
      application_credential_id: "${id}"
      application_credential_secret: "${secret}"
`,
    );
    green.manager.env["OS_CLIENT_CONFIG_FILE"] = file;
    await green.manager.ok(...POOL, "--os-cloud=green", "--min=1");

    await Promise.all([ready(blue, 2), ready(green, 1)]);
    expect(serversOf(green)[0].request).toMatchObject({
      flavorRef: "3",
      key_name: "operator",
      config_drive: true,
      networks: [{ uuid: cloud.standIn.inventory.networks[0].id }],
      security_groups: [{ name: expect.any(String) }],
    });
    const unit = join(green.manager.home, "app.service");
    writeFileSync(
      unit,
      "[Service]\nExecStart=/bin/sleep 100000\n[X-Fleet]\nMachineMetadata=pool=web\n",
    );
    await green.manager.ok("start", unit);
    const guest = hypervisor.guests.get(serversOf(green)[0].id)!;
    expect(Object.keys(await green.manager.pidsOf("app.service", 1))).toEqual([guest.id]);
  });

  it("see only their own machines, in Flotilla and in OpenStack", async () => {
    for (const [tenant, count] of [
      [blue, 2],
      [green, 1],
    ] as const) {
      const names = await ready(tenant, count);
      const listed = await openstack(tenant.account.variables, "server", "list", "--limit=-1");
      expect(listed.map(({ Name }) => Name).sort()).toEqual(names);
      const machines = await tenant.manager.api.machines();
      expect(machines.map(({ name }) => name).sort()).toEqual([tenant.account.name, ...names]);
    }
    const readGreenAs = ({ manager }: Tenant) => {
      const certificates = join(manager.home, "config/flotilla/certificates");
      const admin = join(certificates, readdirSync(certificates)[0], "client.pem");
      const { addresses, tls } = green.manager;
      return manager.flotilla(
        ...[`--endpoint=${addresses.api}`, `--ca-file=${tls.caFile}`],
        ...[`--cert-file=${admin}`, `--key-file=${admin}`, "list-machines"],
      );
    };
    expect(await readGreenAs(green)).toMatchObject({ code: 0, stderr: "" });
    expect(await readGreenAs(blue)).toMatchObject({ code: 1, stdout: "" });
  });

  it("cannot join or delete each other's machines", async () => {
    const [server] = serversOf(green);
    // Even with a copy of the other's user data, the token has been used.
    const token = /flj1_[\w-]+/.exec(server.userData)![0];
    const intruder = await site.local("intruder");
    expect(await intruder.setUp("join", token)).toMatchObject({
      stderr: expect.stringMatching(/the join token (was already used|is unknown)/),
    });
    await expect(
      mustRun("openstack", ["server", "delete", server.id], blue.account.variables),
    ).rejects.toThrow(/No server with a name or ID/);
    expect(await blue.manager.flotilla("machine", "remove", server.name)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/no machine/),
    });
    await green.manager.sees("voter up", "worker up");
    expect(serversOf(green)).toMatchObject([{ id: server.id, status: "ACTIVE" }]);
  });

  it("get one server for a create whose response is lost", async () => {
    cloud.standIn.requests.length = 0;
    cloud.standIn.interceptOnce(CREATE, (proceed) => proceed().then(() => "drop"));
    await green.manager.ok("pool", "scale", "web", "2");
    await ready(green, 2);
    expect(cloud.standIn.requests.filter((line) => CREATE.test(line))).toHaveLength(1);
  });

  it("report a quota, a rate limit and a server in ERROR, and then recover", async () => {
    const { compute } = cloud.standIn;
    compute.quota = 2;
    await blue.manager.ok("pool", "scale", "web", "3");
    await problem(blue, "quota");
    expect(await blue.manager.ok("pool", "ls")).toContain("already used 2 of 2 instances");

    compute.quota = 10;
    cloud.standIn.interceptOnce(CREATE, () => fault(429, "Slow down", { "retry-after": "5" }));
    const full = new Error("No valid host was found.");
    vi.spyOn(hypervisor, "boot").mockRejectedValueOnce(full);
    await problem(blue, "rate-limit");
    expect((await problem(blue, "boot")).message).toContain(full.message);
    const names = await ready(blue, 3);
    expect(
      serversOf(blue)
        .map(({ name }) => name)
        .sort(),
    ).toEqual(names);
  });

  it("have credentials in no output, log or stored file", async () => {
    for (const [{ manager }, secret] of [
      [blue, blue.account.password],
      [green, greenSecret],
    ] as const) {
      const files = readdirSync(manager.data, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => readFileSync(join(entry.parentPath, entry.name), "latin1"));
      // The pool's record is in these files, so they would show its secret too.
      expect(files.some((text) => text.includes("m1.medium"))).toBe(true);
      const shown = [await manager.ok("pool", "ls", "--output=json"), manager.daemon!.output()];
      const userData = cloud.standIn.compute.servers.map((server) => server.userData);
      expect([...files, ...shown, ...userData].some((text) => text.includes(secret))).toBe(false);
    }
  });

  it("delete only their own pool's servers when they remove it", async () => {
    const kept = await ready(green, 2);
    // A server that was created by hand stays, although its name looks like the pool's.
    vi.spyOn(hypervisor, "boot").mockResolvedValueOnce("192.0.2.1");
    const create = ["server", "create", "--image=debian-12", "--flavor=m1.tiny", "web-0123456789"];
    await openstack(blue.account.variables, ...create);

    await blue.manager.ok("pool", "rm", "web", "--no-block");
    await until("the pool to be gone", async () => (await poolOf(blue)) === undefined);
    expect(serversOf(blue)).toMatchObject([{ name: "web-0123456789" }]);
    await blue.manager.sees("voter up");
    expect(await ready(green, 2)).toEqual(kept);
  });
});
