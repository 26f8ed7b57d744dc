import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BLOCK_LABEL } from "@flotilla/internal/docker-guard";
import { beforeEach, expect, it, vi } from "vitest";
import { Journal } from "../journal/journal.js";
import type { Session } from "../session.js";
import { planRelease, runRelease } from "./release.js";

// These two would change the system's files.
const routes = vi.hoisted(() => ({}));
vi.mock("../boot-routes.js", () => ({ reserveAtBoot() {} }));
vi.mock("../guard/projects.js", () => ({
  reroute(_, projects, { from, to }) {
    for (const { name } of projects) if (routes[name] === from) routes[name] = to;
  },
}));

let directory: string;
let session: Session;
let calls: string[];
let deployments: object[];

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "release-"));
  calls = [];
  deployments = [];
  Object.assign(routes, { shop: "flotilla", blog: "flotilla" });
  const journal = await Journal.read(directory);
  const names = ["shop_default", "blog_default", "proxy"];
  journal.state.projects = ["shop", "blog"].map((name) => ({
    name,
    remembered: { name, directory },
    containers: [],
    volumes: {},
    definedNetworks: [`${name}_default`],
    externalNetworks: ["proxy"],
  }));
  journal.state.networks = names.map((Name) => ({ network: { Name, IPAM: {} }, members: {} }));

  const none = async () => [];
  const blocks = names.map((Name) => ({ Id: Name, Name, Labels: { [BLOCK_LABEL]: "" } }));
  const docker = {
    networks: none,
    containers: none,
    json: async () => blocks,
    call: async (method, path, options) => calls.push(`${method} ${options?.body.Name ?? path}`),
  };
  const api = {
    units: none,
    states: none,
    machines: none,
    volumes: { list: none },
    backups: { status: async () => ({ items: [] }) },
    deployments: { list: async () => deployments },
    removeNetwork: none,
  };
  session = { api, context: { api }, docker, journal, say() {} };
  session.environment = { FLOTILLA_MIGRATE_DIR: directory };
  return () => rmSync(directory, { recursive: true });
});

it("removes a project's route, blocks and record, and keeps the others'", async () => {
  await runRelease(session, await planRelease(session, ["shop"]));

  expect(routes).toEqual({ shop: "docker", blog: "flotilla" });
  expect(calls).toEqual(["DELETE /networks/shop_default", "POST shop_default"]);
  expect(existsSync(join(directory, "returned-shop.json"))).toBe(true);
  const { state } = await Journal.read(directory);
  expect(state.projects.map(({ name }) => name)).toEqual(["blog"]);
  expect(state.networks.map(({ network }) => network.Name)).toEqual(["blog_default", "proxy"]);
});

it("releases only named projects that have moved and are down", async () => {
  await expect(planRelease(session, [])).rejects.toThrow("needs project names");
  await expect(planRelease(session, ["wiki"])).rejects.toThrow("no record");
  session.api.units = async () => [{ name: "shop-db@1.service", compose: { project: "shop" } }];
  await expect(planRelease(session, ["shop"])).rejects.toThrow("is deployed");
});

it("keeps a project that a script starts after the plan", async () => {
  const release = await planRelease(session, ["shop"]);
  deployments.push({ phase: "preparing" });
  await expect(runRelease(session, release)).rejects.toThrow("is deployed");
  expect([routes.shop, calls]).toEqual(["flotilla", []]);
});
