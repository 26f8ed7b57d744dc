import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestNetwork, waitFor } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import { RealProcess } from "../../process/real-process.js";

/** The bridge's address. */
export const GATEWAY = "10.77.0.254";
/** The registry's address on the benchmark's network. */
export const REGISTRY: string = `${GATEWAY}:5000`;

const CACHE = process.env["BENCH_IMAGES"] || join(REPOSITORY, ".cache/bench-images");
const LAYOUT = join(CACHE, "layout");
const IMAGES = ["busybox", "debian", "postgres", "python", "redis"];

/** Makes the images from Debian's packages, unless they are cached. */
export function prepareImages(): void {
  if (existsSync(LAYOUT)) return;
  console.error(`Making the images in ${CACHE}, once`);
  const script = join(REPOSITORY, "scripts/make-bench-images.sh");
  execFileSync("sh", [script, LAYOUT], { stdio: ["ignore", 2, 2] });
}

/** A running registry. */
export interface Registry extends AsyncDisposable {
  /** The path of its self-signed certificate. */
  readonly certificate: string;
}

/** Serves the images of {@link prepareImages}. */
export async function startRegistry(network: TestNetwork, directory: string): Promise<Registry> {
  const registry = await serveStorage(network, directory, join(CACHE, "registry"));
  const [command = "", ...copy] = [...network.enter, "skopeo", "copy", "--dest-tls-verify=false"];
  for (const name of IMAGES) {
    const [from, to] = [`oci:${LAYOUT}:${name}`, `docker://${REGISTRY}/${name}`];
    execFileSync(command, [...copy, from, to], { stdio: "pipe" });
  }
  return registry;
}

/** Serves a registry's storage over TLS in the namespace of the network's bridge. */
export async function serveStorage(
  network: TestNetwork,
  directory: string,
  rootdirectory: string,
): Promise<Registry> {
  const [command = "", ...enter] = network.enter;
  const run = (...argv: string[]): Buffer =>
    execFileSync(command, [...enter, ...argv], { stdio: "pipe" });
  const [certificate, key] = [join(directory, "registry.crt"), join(directory, "registry.key")];
  run("ip", "link", "set", "lo", "up");
  run(
    "openssl",
    "req",
    "-x509",
    "-newkey",
    "rsa:2048",
    "-nodes",
    "-subj",
    "/CN=registry",
    "-addext",
    `subjectAltName=IP:${GATEWAY}`,
    "-keyout",
    key,
    "-out",
    certificate,
  );
  const config = join(directory, "registry.yml");
  const storage = { filesystem: { rootdirectory } };
  const http = { addr: REGISTRY, tls: { certificate, key } };
  writeFileSync(config, JSON.stringify({ version: "0.1", storage, http }));
  const args = [...enter, "docker-registry", "serve", config];
  const server = new RealProcess({ command, args, log: join(directory, "registry.log") });
  await waitFor("the registry", () => server.output().includes("listening on"));
  return { certificate, [Symbol.asyncDispose]: async () => void (await server.kill()) };
}
