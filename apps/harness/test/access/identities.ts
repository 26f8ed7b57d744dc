import { execFile, spawn } from "node:child_process";
import { createHash, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { CertificateFiles } from "../../src/cluster/certificates.js";

const exec = promisify(execFile);

/** Issues a certificate under the CA that `makeCertificates` left in `directory`. */
export async function issue(
  directory: string,
  role: string,
  name: string,
): Promise<CertificateFiles> {
  const files = { cert: join(directory, `${name}.crt`), key: join(directory, `${name}.key`) };
  await exec("/usr/bin/openssl", [
    ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"],
    ...["-CA", join(directory, "ca.crt"), "-CAkey", join(directory, "ca.key"), "-days", "2"],
    ...["-subj", `/OU=${role}/CN=${name}`, "-keyout", files.key, "-out", files.cert],
    ...["-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=IP:127.0.0.1"],
  ]);
  return files;
}

export function fingerprint({ cert }: CertificateFiles): string {
  const key = new X509Certificate(readFileSync(cert)).publicKey;
  return createHash("sha256")
    .update(key.export({ type: "spki", format: "der" }))
    .digest("hex");
}

/** Makes a data directory whose daemon will have this machine ID. */
export function presetMachineId(dataDirectory: string, id: string): void {
  mkdirSync(dataDirectory, { recursive: true });
  writeFileSync(join(dataDirectory, "machine-id"), id);
}

const RELAY = `
const net = require("node:net");
const ports = process.argv.slice(1).map((target) => new Promise((resolve) => {
  const server = net.createServer((near) => {
    const far = net.connect(Number(target), "127.0.0.1");
    near.on("error", () => far.destroy()).pipe(far).on("error", () => near.destroy()).pipe(near);
  }).listen(0, "127.0.0.1", () => resolve(server.address().port));
}));
Promise.all(ports).then((all) => console.log(JSON.stringify(all)));
process.stdin.on("end", () => process.exit()).resume();
`;

/**
 * Starts a TCP relay to each loopback port under a wrapper such as `setpriv`, so that the daemon sees
 * connections of that user or sandbox. Resolves to the relay's ports.
 */
export async function relay(
  [command = "", ...wrapper]: readonly string[],
  ports: readonly number[],
): Promise<{ readonly ports: number[]; stop(): void }> {
  const args = [...wrapper, process.execPath, "-e", RELAY, ...ports.map(String)];
  const child = spawn(command, args, { cwd: "/", stdio: ["pipe", "pipe", "inherit"] });
  const [line] = await once(child.stdout, "data");
  return { ports: JSON.parse(String(line)), stop: () => void child.stdin.end() };
}

/** Whether Node runs under this wrapper here. */
export function canRunAs([command = "", ...wrapper]: readonly string[]): Promise<boolean> {
  return exec(command, [...wrapper, process.execPath, "--version"], { cwd: "/" }).then(
    () => true,
    () => false,
  );
}
