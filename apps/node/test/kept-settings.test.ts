// A request that changes settings keeps those that it does not name.
import { createClient } from "@flotilla/client";
import { describe, expect, it } from "vitest";
import { Router } from "../src/api/router.js";
import { changedRepository } from "../src/features/backups/repository-change.js";
import { addressRoutes } from "../src/features/ingress/addresses/routes.js";
import { changedAcme } from "../src/features/ingress/certificates/changed-settings.js";
import { ingressRoutes } from "../src/features/ingress/routes.js";
import { parsePutPool } from "../src/features/pools/routes/schemas.js";
import { updateRoutes } from "../src/features/updates/routes/update-routes.js";
import { startImageState } from "./support/image-state.js";
import { serve } from "./support/serve.js";

async function start() {
  const state = await startImageState("m1");
  const router = new Router();
  for (const add of [ingressRoutes, addressRoutes, updateRoutes]) add(router, state);
  const api = createClient({ endpoints: [(await serve(router)).url] });
  const stored = (kind) => [...state.view.records[kind].values()][0].value;
  return { api, stored };
}

describe("ingress", () => {
  it("keeps the settings of proxies, also those of a concurrent request", async () => {
    const { api, stored } = await start();
    const trustedProxies = ["10.0.0.0/8"];
    await Promise.all([
      api.ingress.setSettings({ trustedProxies }),
      api.ingress.setSettings({ accessLog: false }),
    ]);
    await api.ingress.setSettings({ proxyProtocol: true });
    const all = { trustedProxies, accessLog: false, proxyProtocol: true };
    expect(stored("ingressProxySettings")).toEqual(all);
    await expect(api.ingress.setSettings({ trustedProxies: [] })).rejects.toThrow("needs trusted");
  });

  it("keeps the settings of an address until null removes one", async () => {
    const { api, stored } = await start();
    await api.ingress.addAddress("192.0.2.1", { interface: "eth1", command: "true" });
    await api.ingress.addAddress("192.0.2.1", { interface: "eth2" });
    expect(stored("ingressAddress")).toEqual({ interface: "eth2", command: "true" });
    await api.ingress.addAddress("192.0.2.1", { command: null });
    expect(stored("ingressAddress")).toEqual({ interface: "eth2" });
  });

  it("keeps the ACME directory and address until the request is empty", async () => {
    const { api, stored } = await start();
    const directory = "https://localhost/dir";
    await api.ingress.setAcme({ directory });
    await api.ingress.setAcme({ email: "ops@example.com" });
    expect(stored("ingressSettings")).toEqual({ directory, email: "ops@example.com" });
    await api.ingress.setAcme({ email: null });
    expect(stored("ingressSettings")).toEqual({ directory });
    await api.ingress.setAcme({});
    expect(stored("ingressSettings")).toEqual({});
  });

  it("keeps the fields of DNS-01, and a CA and a binding only for their directory", () => {
    const dns = { provider: "exec", credentials: "dns", domains: ["a.test"] };
    const stored = { directory: "https://a/", ca: "PEM", eab: { keyId: "1", secret: "s" }, dns };
    expect(changedAcme(stored, { eab: { keyId: "2" }, dns: { credentials: null } })).toEqual({
      ...stored,
      eab: { keyId: "2", secret: "s" },
      dns: { provider: "exec", domains: ["a.test"] },
    });
    const moved = { directory: "https://b/" };
    expect(changedAcme(stored, moved)).toEqual({ ...moved, dns });
    expect(() => changedAcme(stored, { ...moved, eab: { keyId: "2" } })).toThrow("needs both");
  });
});

it("keeps the policy of an update channel", async () => {
  const { api, stored } = await start();
  const source = { type: "oci", reference: "localhost/flotilla:stable" };
  const policy = { windows: ["02:00-03:00"], selector: { zone: "a" }, groupBy: "rack" };
  await api.updates.follow("stable", { source, intervalMs: 5_000, policy });
  await api.updates.follow("stable", { source, policy: { canaries: 2 } });
  const kept = { intervalMs: 5_000, policy: { ...policy, canaries: 2, concurrency: 1 } };
  expect(stored("updateChannel")).toMatchObject(kept);
  await api.updates.follow("stable", { source, policy: { windows: [], groupBy: "" } });
  expect(stored("updateChannel").policy.windows).toEqual([]);
  expect(stored("updateChannel").policy).not.toHaveProperty("groupBy");
});

it("keeps the limits and settings of a pool", () => {
  const provider = "openstack";
  const settings = { image: "a", flavor: "small", keyName: "ops" };
  const archive = { url: "https://localhost/a", sha256: "0" };
  const { replace: _, ...pool } = parsePutPool({
    provider,
    settings,
    min: 3,
    idleMs: 5_000,
    archive,
  });
  const change = {
    provider,
    replace: true,
    settings: { image: "b", keyName: null },
    archive: null,
  };
  const changed = parsePutPool(change, pool);
  expect(changed).toMatchObject({ min: 3, max: 3, idleMs: 5_000 });
  expect([changed.settings, changed.archive]).toEqual([{ image: "b", flavor: "small" }, undefined]);
  expect(() => parsePutPool({ ...change, max: 2 }, pool)).toThrow("greater than the maximum");
});

describe("the repository of backups", () => {
  const stored = {
    location: "rest:https://a.test/one",
    password: "p",
    environment: {
      RESTIC_REST_USERNAME: "u",
      RESTIC_REST_PASSWORD: "1",
      RESTIC_COMPRESSION: "max",
    },
    files: { SSL_CERT_FILE: "PEM" },
  };

  it("keeps the credentials that a change does not name", () => {
    expect(changedRepository(stored)).toEqual(stored);
    const location = "rest:https://a.test/two";
    const change = { environment: { RESTIC_REST_PASSWORD: "2" }, files: { SSL_CERT_FILE: null } };
    expect(changedRepository(stored, { location, ...change })).toEqual({
      location,
      password: "p",
      environment: { ...stored.environment, RESTIC_REST_PASSWORD: "2" },
      files: {},
    });
  });

  it("gives another server none of the storage's credentials", () => {
    const { environment, files } = changedRepository(stored, { location: "rest:https://b.test/" });
    expect([environment, files]).toEqual([{ RESTIC_COMPRESSION: "max" }, {}]);
  });

  it("needs a location and a password at first", () => {
    expect(() => changedRepository(undefined, { location: "/r" })).toThrow("has no password");
  });
});
