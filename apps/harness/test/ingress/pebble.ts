import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts, waitFor } from "@flotilla/test-support";
import { canMount } from "@flotilla/test-support/abilities";
import { RealProcess } from "../../src/index.js";
import { run } from "../run.js";

export const isInstalled = (program: string): boolean =>
  spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;

export const canRunIngress = canMount && ["caddy", "pebble", "curl", "openssl"].every(isInstalled);
if (!canRunIngress) console.warn("skipped: needs root, caddy, pebble, curl and openssl");

export interface PebbleOptions {
  /** A directory for its files. */
  readonly root: string;
  /** Its DNS server resolves every name to this address, where the challenges are validated. */
  readonly resolveTo: string;
  /** The port of the challenges, 80 by default. */
  readonly httpPort?: number;
  /** The network namespace to run in, such as `cluster.client`. Loopback by default. */
  readonly host?: { readonly enter: readonly string[]; readonly ip: string };
  /** The lifetime of its certificates. */
  readonly validitySeconds?: number;
  /** Another DNS server, `IP:PORT`, for validations. */
  readonly dnsServer?: string;
  /** HMAC keys by their ID. With them, accounts need an external binding. */
  readonly bindings?: Readonly<Record<string, string>>;
}

/** Let's Encrypt's test CA, with a DNS server of its own. */
export interface Pebble extends AsyncDisposable {
  readonly directory: string;
  /** A PEM file that verifies the directory's TLS certificate. */
  readonly directoryCa: string;
  /** The arguments of `flotilla` that make a cluster use it. */
  readonly acmeArguments: readonly string[];
  /** A PEM file that verifies the certificates that it issues. */
  readonly rootFile: string;
  /** The number of certificates that it has issued. */
  issued(): number;
}

/** Creates a self-signed certificate for `names`, such as `DNS:a.test,IP:10.0.0.1`. */
export async function selfSigned(root: string, names: string, days = 30) {
  const folder = mkdtempSync(join(root, "certificate-"));
  const [certFile, keyFile] = [join(folder, "cert.pem"), join(folder, "key.pem")];
  const { code, stderr } = await run("openssl", [
    ..."req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test".split(" "),
    ...["-days", String(days), "-addext", `subjectAltName=${names}`],
    ...["-out", certFile, "-keyout", keyFile],
  ]);
  if (code !== 0) throw new Error(stderr);
  const [cert, key] = [certFile, keyFile].map((file) => readFileSync(file, "utf8"));
  return { certFile, keyFile, cert, key };
}

export async function startPebble(options: PebbleOptions): Promise<Pebble> {
  const { resolveTo, httpPort = 80, validitySeconds, dnsServer, bindings } = options;
  const { enter = [], ip = "127.0.0.1" } = options.host ?? {};
  const folder = mkdtempSync(join(options.root, "pebble-"));
  const [acme, management, dns, dnsManagement] = (await freePorts(4)).map(
    (port) => `${ip}:${port}`,
  );
  const { certFile, keyFile } = await selfSigned(folder, `IP:${ip}`);
  const config = join(folder, "config.json");
  const pebble = {
    listenAddress: acme,
    managementListenAddress: management,
    certificate: certFile,
    privateKey: keyFile,
    httpPort,
    certificateValidityPeriod: validitySeconds,
    externalAccountBindingRequired: bindings !== undefined,
    externalAccountMACKeys: bindings,
  };
  writeFileSync(config, JSON.stringify({ pebble }));

  const start = (name: string, ...argv: string[]): RealProcess => {
    const [command, ...args] = [...enter, ...argv];
    return new RealProcess({ command, args, log: join(folder, `${name}.log`) });
  };
  const unused = ["-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6="];
  const answers = [`-dns01=${dns}`, `-management=${dnsManagement}`, `-defaultIPv4=${resolveTo}`];
  const settings = ["PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0"];
  const processes = [
    start("dns", "pebble-challtestsrv", ...unused, ...answers),
    start(
      "pebble",
      "env",
      ...settings,
      "pebble",
      `-config=${config}`,
      `-dnsserver=${dnsServer ?? dns}`,
    ),
  ];
  const stop = async (): Promise<void> => {
    await Promise.all(processes.filter(({ running }) => running).map((one) => one.kill()));
  };

  const directory = `https://${acme}/dir`;
  const rootFile = join(folder, "root.pem");
  const download = async (url: string, file: string): Promise<boolean> => {
    const curl = ["curl", "-sf", "--noproxy", "*", "--cacert", certFile, "-o", file, url];
    const [command, ...args] = [...enter, ...curl];
    return (await run(command, args)).code === 0;
  };
  try {
    await waitFor("pebble's root", () => download(`https://${management}/roots/0`, rootFile));
    await waitFor("pebble's directory", () => download(directory, join(folder, "directory.json")));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    directory,
    directoryCa: certFile,
    acmeArguments: ["ingress", "acme", "--directory", directory, "--directory-ca", certFile],
    rootFile,
    issued: () => processes[1].output().match(/Issued certificate serial/g)?.length ?? 0,
    [Symbol.asyncDispose]: stop,
  };
}
