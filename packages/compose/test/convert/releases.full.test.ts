// The converter of each release writes the deployed units, and today's must keep them byte for byte.
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withoutManagedKeys, withPodContainers } from "@flotilla/units";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasRelease, RELEASES, releasedBuild } from "../../../../scripts/releases.mjs";
import * as converter from "../../src/convert/index.js";
import * as loader from "../../src/index.js";

const MOUNTS_WITH_POLICY = [
  { type: "bind", source: "./state/cache", target: "/in", "x-flotilla": { backup: false } },
  "./state:/state",
];

/** Keys whose lines differ between releases, and a few whose lines never did. */
const KEYS = [
  { command: ["serve", "100%"], restart: "always", mem_limit: "64m" },
  { container_name: "front", hostname: "www" },
  { labels: { tier: "front" }, tty: true, stdin_open: true },
  { logging: { options: { "max-size": "1m" } } },
  { logging: { driver: "none" } },
  { ports: ["8080:80", "0.0.0.0:8443:443", "0.0.0.0::53/udp", "127.0.0.1:81:81"] },
  { networks: { home: { aliases: ["site"] } } },
  { privileged: true },
  { healthcheck: { test: "true", start_period: "5s", start_interval: "1s" } },
  { environment: { PLAIN: "a", TOKEN: "$TOKEN" } },
  { secrets: ["key"] },
  { volumes: ["data:/data", "/etc/timezone:/etc/timezone:ro", "/srv/media:/media:rslave"] },
  { volumes: ["./app.conf:/etc/app.conf:ro", "./site:/site:ro"] },
  { volumes: MOUNTS_WITH_POLICY },
];
const PAIRS = KEYS.flatMap((first, index) =>
  KEYS.slice(index).map((second) => ({ ...first, ...second })),
);
const SIDECAR = { side: { image: "localhost/side", network_mode: "service:web" } };
const CASES = [...PAIRS.map((web) => ({ web })), ...KEYS.map((web) => ({ web, ...SIDECAR }))];
const TODAY = { ...loader, ...converter };

let cwd = "";
beforeAll(() => {
  cwd = mkdtempSync(join(tmpdir(), "dialects-"));
  mkdirSync(join(cwd, "site"));
  for (const file of ["app.conf", "key", "site/index.html"]) writeFileSync(join(cwd, file), file);
});
afterAll(() => rmSync(cwd, { recursive: true }));

/** Returns the files that a converter deploys over these, by unit. */
async function deploy({ loadProject, convertProject }, services, deployed = new Map()) {
  const file = {
    services: { ...services, web: { image: "localhost/web", ...services.web } },
    networks: { home: { ipam: { config: [{ subnet: "172.20.0.0/24" }] } } },
    volumes: { data: {} },
    secrets: { key: { file: "./key" } },
  };
  writeFileSync(join(cwd, "compose.yaml"), JSON.stringify(file));
  const project = await loadProject({ cwd, name: "shop", environment: { TOKEN: "secret" } });
  const { services: converted } = await convertProject(project, {
    files: converter.localFiles,
    fingerprint: (value) => createHash("sha256").update(value).digest("hex").slice(0, 16),
    privateVariables: "secret",
    deployed,
  });
  const [{ unit, content, pod }] = converted;
  return new Map([pod ? [pod.unit, withPodContainers(pod.content, converted)] : [unit, content]]);
}

// The first release had no converter.
describe.runIf(hasRelease).each(RELEASES.slice(1))("a service that %s deployed", (release) => {
  const deployments = [];
  const textOf = (files) => [...files.values()].join();

  beforeAll(async () => {
    const dist = join(await releasedBuild(release), "packages/compose/dist");
    const { loadProject } = await import(join(dist, "index.js"));
    const { convertProject } = await import(join(dist, "convert/index.js"));
    for (const services of CASES) {
      // That release had no backups, so for its services the policy is a change.
      if (release === "0a7e35ad" && services.web.volumes === MOUNTS_WITH_POLICY) continue;
      try {
        deployments.push([services, await deploy({ loadProject, convertProject }, services)]);
      } catch (error) {
        if (error.code !== "unsupported") throw error;
      }
    }
    expect(deployments.length).toBeGreaterThan(CASES.length / 2);
  }, 600_000);

  it("keeps its file while it is unchanged", async () => {
    for (const [services, deployed] of deployments) {
      expect(await deploy(TODAY, services, deployed)).toEqual(deployed);
    }
  });

  it("keeps its container when it gets a route", async () => {
    for (const [services, deployed] of deployments) {
      const web = { ...services.web, "x-flotilla": { ingress: { host: "shop.test", port: 80 } } };
      const routed = textOf(await deploy(TODAY, { ...services, web }, deployed));
      expect(routed).toContain("Ingress=shop.test");
      expect(withoutManagedKeys(routed)).toBe(withoutManagedKeys(textOf(deployed)));
    }
  });

  it("gets the current format when it changes", async () => {
    for (const [services, deployed] of deployments) {
      const web = { ...services.web, user: "7" };
      const changed = textOf(await deploy(TODAY, { ...services, web }, deployed));
      expect(changed).toMatch(/^User=7$.*^Format=5$/ms);
    }
  });
});
