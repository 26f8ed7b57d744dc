import { loadUnit, parseUnitFile } from "@flotilla/units";
import { withPodContainers } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { convert } from "./support.js";

const project = (vpn: string, app: string, more = "") => `services:
  vpn: { image: localhost/vpn, ${vpn} }
  app: { image: localhost/app, network_mode: "service:vpn", ${app} }
${more}`;

it("makes one pod of the services that share a network, directly or through another", async () => {
  const { services, of } = await convert(
    project(
      'ports: ["8080:80"], scale: 2, cap_add: [NET_ADMIN], shm_size: 2m',
      'ipc: "service:vpn", shm_size: 1m, x-flotilla: { machine: n1 }',
      '  log: { image: localhost/log, network_mode: "service:app" }\n  other: { image: localhost/other }',
    ),
  );
  const { pod } = of("vpn");
  const members = services.filter((one) => one.pod === pod);
  expect(members.map(({ service }) => service)).toEqual(["vpn", "app", "log"]);
  expect(pod.instances).toEqual(["shop-vpn-pod@1.service", "shop-vpn-pod@2.service"]);
  expect(of("log").instances).toHaveLength(2);
  const file = parseUnitFile(withPodContainers(pod.content, members));
  const { unit, diagnostics } = loadUnit(pod.instances[1], file);
  expect(diagnostics).toEqual([]);
  expect(unit.flotilla.machines).toEqual(["n1"]);
  expect(unit.pod).toMatchObject({
    networks: [{ name: "shop_default", aliases: ["vpn"] }],
    publishedPorts: [{ host: { first: 8080 } }],
    userNamespace: "host",
    shmBytes: 2 * 2 ** 20,
  });
  expect(unit.pod.containers.map(({ model }) => model.name.name)).toContain("shop-log@2.service");
});

it.each([
  ["", 'ports: ["80"]', "move ports to vpn"],
  ["", "scale: 3", "scale vpn instead"],
  ["deploy: { mode: global }", "", "a global service cannot share a network"],
  ["", "x-flotilla: { job: true }", "a job cannot share a network"],
])("refuses a pod with %j and %j", async (vpn, app, message) => {
  const error = await convert(project(vpn, app)).catch((thrown) => thrown);
  expect(JSON.stringify({ ...error, message: error.message })).toContain(message);
});

describe("a job beside a pod", () => {
  const COMPLETED = { condition: "service_completed_successfully" };
  const withJob = (needs: Record<string, object>, keys = {}) => {
    const names = ["db", "app", "migrate", "web", "side", "cache"];
    const services = names.map((name) => [
      name,
      {
        image: `localhost/${name}`,
        depends_on: needs[name],
        network_mode: { app: "service:db", side: "service:cache" }[name],
        ...keys[name],
      },
    ]);
    return JSON.stringify({ services: Object.fromEntries(services) });
  };

  it.each([
    { app: { migrate: COMPLETED }, migrate: ["cache", "db"] },
    { app: { migrate: COMPLETED }, migrate: ["web"], web: ["db"] },
    { app: ["web"], web: { migrate: COMPLETED }, migrate: ["db"] },
  ])("is refused if it must run between the pod's services: %j", async (needs) => {
    const error = await convert(withJob(needs)).catch((thrown) => thrown);
    const text = JSON.stringify({ ...error, message: error.message });
    expect(text).toContain("the job migrate cannot run between services that share a network");
    expect(text).toContain("remove network_mode from app, and");
  });

  it.each([
    [{}, "app"],
    [{ side: ["db", "cache"] }, "app"],
    [{ side: ["app"] }, "app, side"],
  ])("names only the services that must leave the pod: %j", async (ofSidecar, leaving) => {
    const needs = { app: { migrate: COMPLETED }, migrate: ["db"], ...ofSidecar };
    const keys = { side: { network_mode: "service:db" } };
    const error = await convert(withJob(needs, keys)).catch((thrown) => thrown);
    expect(JSON.stringify(error)).toContain(`remove network_mode from ${leaving}, and`);

    for (const name of leaving.split(", ")) keys[name] = { network_mode: undefined };
    const { of } = await convert(withJob(needs, keys));
    expect(of("app").pod).toBeUndefined();
  });

  it.each([
    { app: { migrate: COMPLETED }, migrate: ["web"] },
    { web: { migrate: COMPLETED }, migrate: ["app", "db"] },
    { app: ["web"], web: ["db"] },
  ])("is accepted if it can run before or after them: %j", async (needs) => {
    const { of } = await convert(withJob(needs));
    expect(of("app").pod).toBe(of("db").pod);
  });

  const BETWEEN = { app: { migrate: COMPLETED }, migrate: ["db"] };

  const aboutJob = (notices) => notices.filter(({ key }) => key.endsWith(".depends_on.migrate"));

  it("is accepted if it has no replica", async () => {
    const { notices } = await convert(withJob(BETWEEN, { migrate: { scale: 0 } }));
    expect(aboutJob(notices)).toEqual([]);
  });

  async function deployedFiles(text: string) {
    const { services } = await convert(text);
    const files = services.map(({ pod, unit, content }) => {
      if (!pod) return [unit, content];
      const members = services.filter((other) => other.pod === pod);
      return [pod.unit, withPodContainers(pod.content, members)];
    });
    return new Map(files);
  }

  it("only gets a warning if it is deployed between them already", async () => {
    const deployed = await deployedFiles(withJob({ ...BETWEEN, migrate: ["web"] }));
    const job = deployed.get("shop-migrate@.service");
    deployed.set("shop-migrate@.service", job.replace("WaitFor=shop-web@", "WaitFor=shop-db@"));

    const { notices } = await convert(withJob(BETWEEN), {}, { deployed });
    expect(aboutJob(notices)).toMatchObject([
      {
        kind: "warning",
        key: "services.app.depends_on.migrate",
        message: expect.stringContaining("can start before the job migrate"),
      },
    ]);
  });

  it.each([
    ["the job", withJob({ migrate: ["db"] })],
    ["the job's dependency", withJob({ app: { migrate: COMPLETED } })],
    ["network_mode", withJob(BETWEEN, { app: { network_mode: undefined } })],
  ])("is refused if a release adds %s", async (_added, earlier) => {
    const deployed = await deployedFiles(earlier);
    await expect(convert(withJob(BETWEEN), {}, { deployed })).rejects.toThrow(
      "the job migrate cannot run between",
    );
  });
});
