import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { splitPins, withPins } from "@flotilla/client/internal";
import { loadProject } from "@flotilla/compose";
import { convertProject, localFiles } from "@flotilla/compose/convert";
import { hostPathsOf } from "@flotilla/compose/internal";
import { deploymentsOf, hostPathRows } from "@flotilla/deploy/internal";
import { expect, it, onTestFinished } from "vitest";
import { accessRows } from "./restored-access.js";

const SOCKET = "/var/run/docker.sock:/var/run/docker.sock";
const SERVICES = {
  db: { volumes: ["/srv/shop:/data", "/etc/localtime:/etc/localtime:ro", "./app.conf:/conf:ro"] },
  report: { volumes: ["/srv/shop/out:/out:ro", "/srv/my files:/files:ro"] },
  vpn: {},
  tool: { network_mode: "service:vpn", volumes: ["/srv/tool:/tool", SOCKET] },
  nightly: { volumes: ["/srv/dumps:/dumps"], "x-flotilla": { schedule: "daily" } },
};
const PINS = { "docker-api:shop-tool": "flotilla" };

async function convert() {
  const cwd = mkdtempSync(join(tmpdir(), "access-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const services = Object.entries(SERVICES).map(([name, one]) => [name, { image: "a", ...one }]);
  const text = JSON.stringify({ services: Object.fromEntries(services) });
  writeFileSync(join(cwd, "compose.yaml"), text);
  writeFileSync(join(cwd, "app.conf"), "");
  const project = await loadProject({ cwd, name: "shop", environment: {} });
  return convertProject(project, { files: localFiles });
}

it("gives a rollback the rows of the up that deployed its files", async () => {
  const { services, hostPaths } = await convert();
  expect(hostPathsOf(services)).toEqual(hostPaths);

  const deployed = deploymentsOf(services);
  const files = deployed.flatMap(({ service, unit, content, timer }) => [
    { service, unit, content: withPins(content, PINS) },
    ...(timer ? [{ service, ...timer }] : []),
  ]);
  const units = ["db", "nightly"].map((service) => ({
    name: `shop-${service}@1.service`,
    compose: { project: "shop", service },
  }));
  const states = units.map(({ name }) => ({ name, machine: "id1" }));
  const machines = [{ id: "id1", name: "m1" }];
  const asked = [];
  const plan = async (body) => {
    asked.push(...body.units.map(({ name, content }) => [name, splitPins(content).pins]));
    return [{ service: "tool", access: "read", scope: "project" }];
  };
  const api = {
    machines: async () => machines,
    units: async () => units,
    states: async () => states,
    projects: { revisionFiles: async () => files },
    dockerSocket: { plan },
  };
  const rows = await accessRows({ api }, "shop", { restores: 1, services: deployed });

  const paths = hostPathRows(hostPaths, services, { project: "shop", machines, units, states });
  expect(rows).toEqual([...paths, ["socket", "tool", expect.stringMatching(/^read: /)]]);
  expect(paths.toSorted()).toEqual([
    ["mount", "/srv/dumps", "of m1, for nightly"],
    ["mount", "/srv/my files", "of the machine that runs report"],
    ["mount", "/srv/shop", "of m1, for db, report"],
    ["mount", "/srv/tool", "of the machine that runs tool"],
  ]);
  expect(asked).toEqual([[services.find(({ service }) => service === "tool").unit, PINS]]);
});
