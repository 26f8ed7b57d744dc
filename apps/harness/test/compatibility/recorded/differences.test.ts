import { expect, it } from "vitest";
import { differences } from "./differences.js";

const withPaths = (...paths: [name: string, method: string][]) => {
  const items = paths.map(([name, method]) => ({ type: "path", name, method, units: ["web"] }));
  return { store: {}, api: { "backup-status": { items } } };
};

it("reports a path that drops out of backups, but not one that is renamed or newly saved", () => {
  const recorded = withPaths(["/srv/a", "stop"], ["web:/ui.yml", "none"]);
  const copy = "/var/cache/flotilla-compose/web.service.ui.yml-ae2bde";
  const changes = (...paths) => differences(recorded, withPaths(...paths));
  expect(changes(["/srv/a", "live"], [copy, "live"])).toEqual([]);
  expect(changes(["/srv/a", "none"], [copy, "live"])).toEqual([expect.stringContaining("/srv/a")]);
  expect(changes(["/srv/a", "live"])).toEqual([expect.stringContaining("ui.yml")]);
});

it("reports the settings of a project's record that its declaration lacks", () => {
  const project = { services: { web: { onDemand: true } }, checkpointPolicy: { keep: 2 } };
  const recorded = { api: {}, store: { "/flotilla/projects/shop": project } };
  const changes = (applied) =>
    differences(recorded, {
      api: {},
      store: { ...recorded.store, "/flotilla/declarations/shop": { applied } },
    });
  const services = [{ unit: "web", settings: { onDemand: true } }];
  expect(changes({ services, checkpoints: { keep: 2 } })).toEqual([]);
  expect(changes({ services: [{ unit: "web" }], checkpoints: {} })).toHaveLength(2);
});

it("allows a machine another capacity than that of the recorder's computer", () => {
  const observed = (memoryBytes: number, ip: string) => ({
    store: {},
    api: { machines: [{ name: "n1", ip, capacity: { memoryBytes } }] },
  });
  expect(differences(observed(1, "10.77.0.1"), observed(2, "10.77.0.2"))).toEqual([
    expect.stringMatching(/^api machines n1#0 ip:/),
  ]);
});
