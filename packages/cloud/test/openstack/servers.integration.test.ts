import { randomUUID } from "node:crypto";
import { fault, type Reply } from "@flotilla/test-support/openstack";
import { describe, expect, test } from "vitest";
import { CREATE, failureOf, LIST, OWNER, request, SETTINGS, startCloud } from "./support.js";

describe("create", () => {
  test.each(["name", "id"] as const)("sends every setting, given by %s", async (key) => {
    const { cloud, tenant, connect } = await startCloud();
    const { flavors, images, networks } = cloud.inventory;
    networks.push({ id: randomUUID(), name: "storage & backup" });
    const group = cloud.inventory.securityGroups(tenant.projectId)[1]!;
    const settings = {
      flavor: flavors[2]![key],
      image: images[1]![key],
      networks: [networks[1]![key], networks[0]![key]],
      securityGroups: [group[key]],
      keyName: "operator",
      availabilityZone: "nova",
      configDrive: "true",
    };
    const provider = await connect({ settings });
    expect(await provider.check()).toEqual({ cpus: 2, memoryBytes: 4 * 2 ** 30 });
    const wanted = { ...request(), userData: "#cloud-config\n# Grüße\n" };
    await provider.create(wanted);
    expect(cloud.compute.servers.map((server) => server.request)).toEqual([
      {
        name: "web-1",
        flavorRef: "3",
        imageRef: images[1]!.id,
        networks: [{ uuid: networks[1]!.id }, { uuid: networks[0]!.id }],
        security_groups: [{ name: group.id }],
        key_name: "operator",
        availability_zone: "nova",
        config_drive: true,
        user_data: Buffer.from(wanted.userData).toString("base64"),
        metadata: {
          "flotilla-cluster": "c1",
          "flotilla-pool": "web",
          "flotilla-request": wanted.tags.request,
        },
      },
    ]);
  });

  test("finds an image whose name has a colon", async () => {
    const { cloud, connect } = await startCloud();
    const image = { ...cloud.inventory.images[1]!, id: randomUUID(), name: "flotilla:1.0" };
    cloud.inventory.images.push(image);
    await (await connect({ settings: { ...SETTINGS, image: image.name } })).create(request());
    expect(cloud.compute.servers[0]!.request.imageRef).toBe(image.id);
  });

  test("uses the image that has the name now, or a hidden one by ID", async () => {
    const { cloud, provider, connect } = await startCloud();
    const { images } = cloud.inventory;
    const [old, current] = [images[1]!, { ...images[1]!, id: randomUUID() }];
    await provider.create(request());
    images.push(current);
    expect((await failureOf(provider.create(request()))).hint).toContain(
      `${old.id}, ${current.id}`,
    );
    images[1] = { ...old, os_hidden: true };
    await provider.create(request());
    await (await connect({ settings: { ...SETTINGS, image: old.id } })).create(request());
    const used = cloud.compute.servers.map((server) => server.request.imageRef);
    expect(used).toEqual([old.id, current.id, old.id]);
  });

  test.each([
    [{ flavor: "m9" }, "cannot find the flavor m9"],
    [{ image: "debian" }, "cannot find the image debian"],
    [{ networks: ["public"] }, "cannot find the network public"],
    [{ securityGroups: ["web"] }, "cannot find the security group web"],
    [{ keyName: "a/b" }, "cannot find the keypair a/b"],
    [{ availabilityZone: "west" }, "cannot find the availability zone west"],
    [{ flavor: undefined }, 'the OpenStack setting "flavor" must be a name or ID'],
    [{ networks: "private" }, 'the OpenStack setting "networks" must be a list'],
    [{ zone: "west" }, 'the OpenStack setting "zone" is unknown'],
  ])("check refuses %j", async (change, message) => {
    const { connect } = await startCloud();
    const check = connect({ settings: { ...SETTINGS, ...change } }).then((each) => each.check());
    expect(await failureOf(check)).toMatchObject({
      code: "invalid",
      message: expect.stringContaining(message),
    });
  });

  test("check asks for a network if the project has several", async () => {
    const { cloud, provider } = await startCloud();
    cloud.inventory.networks.push({ id: randomUUID(), name: "storage", shared: true });
    expect(await failureOf(provider.check())).toMatchObject({
      code: "invalid",
      hint: "choose with --network: private, storage",
    });
  });

  test("user data may be as large as Nova allows", async () => {
    const { provider, count } = await startCloud();
    await provider.create({ ...request(), userData: "#".repeat(49_149) });
    const error = await failureOf(provider.create({ ...request(), userData: "#".repeat(49_150) }));
    expect(error.message).toContain("larger than Nova's 49149 bytes");
    expect(count(CREATE)).toBe(1);
  });

  test("an exhausted quota is reported with Nova's figures", async () => {
    const { cloud, provider } = await startCloud();
    cloud.compute.quota = 1;
    await provider.create(request());
    expect(await failureOf(provider.create(request()))).toMatchObject({
      code: "quota",
      message: expect.stringMatching(/already used 1 of 1 instances \(HTTP 403, req-[\w-]+\)$/),
    });
  });

  const date = "Mon, 01 Jan 2024 00:00:00 GMT";
  test.each<[Reply, string, number?]>([
    [fault(429, "Slow down", { "retry-after": "7" }), "rate-limit", 7000],
    [fault(429, "", { date, "retry-after": date.replace(":00 ", ":30 ") }), "rate-limit", 30_000],
    [fault(429, "", { "retry-after": "99999999" }), "rate-limit", 3_600_000],
    [{ status: 429, headers: { "retry-after": "soon" } }, "rate-limit"],
    [fault(413, "This request was rate-limited.", { "retry-after": "2" }), "rate-limit", 2000],
    [fault(403, "Maximum number of ports exceeded"), "quota"],
    [fault(403, "Policy doesn't allow os_compute_api:servers:create."), "authentication"],
    [fault(403, "Only volume-backed servers are allowed for flavors with zero disk."), "invalid"],
    [fault(409, "Multiple possible networks found"), "invalid"],
    [fault(503, "Maintenance", { "retry-after": "60" }), "unavailable", 60_000],
  ])("a refusal is classified and not repeated (%#)", async (reply, code, retryAfterMs) => {
    const { cloud, provider, count } = await startCloud();
    cloud.interceptOnce(CREATE, () => reply);
    expect(await failureOf(provider.create(request()))).toMatchObject({ code, retryAfterMs });
    expect(count(CREATE)).toBe(1);
  });

  test.each<[string, Reply | "drop"]>([
    ["a reset", "drop"],
    ["a proxy's timeout", { status: 504 }],
    ["an empty body", { status: 202 }],
  ])("after %s, exactly one server exists and list finds it", async (_, reply) => {
    const { cloud, provider } = await startCloud();
    cloud.interceptOnce(CREATE, (proceed) => proceed().then(() => reply));
    const wanted = request();
    expect((await failureOf(provider.create(wanted))).code).toBe("unavailable");
    expect(await provider.list(OWNER)).toMatchObject([{ tags: wanted.tags }]);
  });

  test("a request ends at its timeout, or when it is aborted", async () => {
    const { cloud, connect, provider } = await startCloud();
    const controller = new AbortController();
    cloud.interceptOnce(CREATE, () => new Promise(() => controller.abort(new Error("deposed"))));
    await expect(provider.create(request(), controller)).rejects.toThrow(/^deposed$/);

    cloud.interceptOnce(CREATE, () => new Promise(() => {}));
    const error = await failureOf((await connect({ timeoutMs: 200 })).create(request()));
    expect(error).toMatchObject({ code: "unavailable", message: expect.stringContaining("0.2 s") });
  });
});

describe("list", () => {
  async function startWith(count: number) {
    const context = await startCloud();
    for (let i = 0; i < count; i++) await context.provider.create(request(`web-${i}`));
    return context;
  }

  test.each([4, 5])("reads all pages of %i servers", async (total) => {
    const { provider, count } = await startWith(total);
    expect(await provider.list(OWNER)).toHaveLength(total);
    expect(count(LIST)).toBe(3);
  });

  test.each<[string, Reply | "drop"]>([
    ["a reset", "drop"],
    ["a marker that has vanished", fault(400, "marker [x] not found")],
    ["a page without servers", { status: 200, body: {} }],
  ])("rejects after %s, rather than return the first page", async (_, reply) => {
    const { cloud, provider } = await startWith(3);
    cloud.interceptOnce(/servers\/detail\?marker=/, () => reply);
    expect((await failureOf(provider.list(OWNER))).code).toBe("unavailable");
  });

  test("ends if the pages form a loop", async () => {
    const { cloud, provider, count } = await startCloud();
    const body = { servers: [], servers_links: [{ rel: "next", href: "?marker=a" }] };
    for (let i = 0; i < 5; i++) cloud.interceptOnce(LIST, () => ({ status: 200, body }));
    expect((await failureOf(provider.list(OWNER))).code).toBe("unavailable");
    expect(count(LIST)).toBe(2);
  });

  test("rejects while a cell is down, because its servers have no metadata", async () => {
    const { cloud, provider } = await startWith(2);
    cloud.compute.servers[1]!.isInDownCell = true;
    expect((await failureOf(provider.list(OWNER))).message).toContain("a cell of the cloud");
  });

  test("works with a Nova that is older than microversion 2.69", async () => {
    const { cloud, provider } = await startWith(1);
    cloud.compute.microversion = 60;
    expect(await provider.list(OWNER)).toHaveLength(1);
  });

  test("reports a server in ERROR with its fault on one line, and can delete it", async () => {
    const { cloud, provider } = await startCloud();
    cloud.compute.hypervisor.boot = () =>
      Promise.reject(new Error("No valid host\n\x1bwas found."));
    const server = await provider.create(request());
    const failed = { ...server, state: "failed", fault: "No valid host was found." };
    expect(await provider.list(OWNER)).toEqual([failed]);
    cloud.interceptOnce(new RegExp(server.id), () => "drop");
    expect(await provider.list(OWNER)).toEqual([{ ...failed, fault: "no reason given" }]);
    await provider.delete(server);
    await expect.poll(() => provider.list(OWNER)).toEqual([]);
  });

  test("maps Nova's states, and goes by metadata rather than by name", async () => {
    const { cloud, provider } = await startWith(1);
    const server = cloud.compute.servers[0]!;
    for (const [change, state] of [
      [{ status: "BUILD" }, "starting"],
      [{ status: "SHUTOFF" }, "stopped"],
      [{ status: "MIGRATING" }, "running"],
      [{ status: "ERROR", taskState: "deleting" }, "deleting"],
      [{ status: "SOFT_DELETED", taskState: null }, undefined],
      [{ status: "ACTIVE", name: "renamed" }, "running"],
      [{ metadata: { ...server.metadata, "flotilla-request": "" } }, undefined],
    ] as const) {
      Object.assign(server, change);
      expect((await provider.list(OWNER))[0]?.state, JSON.stringify(change)).toBe(state);
    }
  });
});

describe("delete", () => {
  test("leaves a locked server, and says why", async () => {
    const { cloud, provider } = await startCloud();
    const server = await provider.create(request());
    cloud.compute.servers[0]!.isLocked = true;
    expect((await failureOf(provider.delete(server))).message).toContain("is locked");
  });

  test("resolves if the server vanishes after its tags were checked", async () => {
    const { cloud, provider } = await startCloud();
    const server = await provider.create(request());
    cloud.interceptOnce(/^DELETE/, (proceed) => cloud.compute.clear().then(proceed));
    await expect(provider.delete(server)).resolves.toBeUndefined();
  });
});
