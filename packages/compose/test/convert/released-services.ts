// The services whose unit files are recorded for each release, in the folder `released`.
import { createHash } from "node:crypto";
import {
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { withPodContainers } from "@flotilla/units/internal";
import { localFiles } from "../../src/convert/index.js";

const FOLDER = join(import.meta.dirname, "released");
const SUFFIX = ".json.br";
/** Stands for the project's directory in a recording. */
const DIRECTORY = "/srv/shop";

/** The services of a Compose file, and the files that were deployed for them, by unit. */
export type Deployment = [services: Record<string, object>, files: Map<string, string>];

export const MOUNTS_WITH_POLICY = [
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
export const CASES = [
  ...PAIRS.map((web) => ({ web })),
  ...KEYS.map((web) => ({ web, ...SIDECAR })),
];

/** Creates the project's directory. */
export function projectDirectory(): { path: string } & Disposable {
  const directory = mkdtempDisposableSync(join(tmpdir(), "dialects-"));
  mkdirSync(join(directory.path, "site"));
  for (const file of ["app.conf", "key", "site/index.html"])
    writeFileSync(join(directory.path, file), file);
  return directory;
}

/** Returns the files that a converter deploys over these, by unit. */
export async function deploy(
  { loadProject, convertProject },
  cwd: string,
  services,
  deployed = new Map(),
) {
  const file = {
    services: { ...services, web: { image: "localhost/web", ...services.web } },
    networks: { home: { ipam: { config: [{ subnet: "172.20.0.0/24" }] } } },
    volumes: { data: {} },
    secrets: { key: { file: "./key" } },
  };
  writeFileSync(join(cwd, "compose.yaml"), JSON.stringify(file));
  const project = await loadProject({ cwd, name: "shop", environment: { TOKEN: "secret" } });
  const { services: converted } = await convertProject(project, {
    files: localFiles,
    fingerprint: (value) => createHash("sha256").update(value).digest("hex").slice(0, 16),
    privateVariables: "secret",
    deployed,
  });
  const [{ unit, content, pod }] = converted;
  return new Map([pod ? [pod.unit, withPodContainers(pod.content, converted)] : [unit, content]]);
}

/** The releases that have a recording. The first release had no converter. */
export const recordedVersions = (): string[] =>
  readdirSync(FOLDER).map((name) => name.slice(0, -SUFFIX.length));

export function writeRecording(version: string, cwd: string, deployments: Deployment[]): void {
  const text = JSON.stringify(deployments.map(([services, files]) => [services, [...files]]));
  writeFileSync(
    join(FOLDER, version + SUFFIX),
    brotliCompressSync(text.replaceAll(cwd, DIRECTORY)),
  );
}

export function readRecording(version: string, cwd: string): Deployment[] {
  const text = brotliDecompressSync(readFileSync(join(FOLDER, version + SUFFIX))).toString();
  return JSON.parse(text.replaceAll(DIRECTORY, cwd)).map(([services, files]) => [
    services,
    new Map(files),
  ]);
}
