import { createHash } from "node:crypto";
import { isIPv4 } from "node:net";
import { isAbsolute, resolve } from "node:path";
import { ProviderError } from "../providers/provider-error.js";

/** The local provider's settings, validated. */
export interface LocalSettings {
  readonly directory: string;
  /** The first three parts of the subnet's addresses, such as `10.209.0`. */
  readonly network: string;
  readonly bridge: string;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** More flags for each machine's flotillad. */
  readonly flags: readonly string[];
}

const DEFAULTS = {
  directory: "/var/lib/flotilla-local",
  subnet: "10.209.0.0/24",
  cpus: "1",
  memory: "1G",
};

/** Leaves room for a daemon's socket within the 108 bytes of a socket address. */
const DIRECTORY_BYTES_MAX = 64;

/** Validates a pool's settings, and fills in the defaults. Throws `invalid`. */
export function readSettings(
  given: Readonly<Record<string, string | readonly string[]>>,
): LocalSettings {
  const { daemonOptions = [], ...rest } = given;
  for (const [name, value] of Object.entries(rest)) {
    check(Object.hasOwn(DEFAULTS, name), `the local provider has no setting ${name}`);
    check(typeof value === "string", `${name} must be one value`);
  }
  const { directory: path, subnet, cpus, memory } = { ...DEFAULTS, ...rest };
  const directory = resolve(path);
  check(isAbsolute(path), "the directory must be an absolute path");
  check(!/^\/run(\/|$)/.test(directory), "the directory cannot be in /run, which machines replace");
  const isShort = Buffer.byteLength(directory) <= DIRECTORY_BYTES_MAX;
  check(isShort, `the directory's path may have at most ${DIRECTORY_BYTES_MAX} bytes`);
  const network = /^((?:10\.\d+|172\.(?:1[6-9]|2\d|3[01])|192\.168)\.\d+)\.0\/24$/.exec(
    subnet,
  )?.[1];
  check(isIPv4(`${network}.0`), "the subnet must be a private /24, such as 10.209.0.0/24");
  check(/^\d{1,4}(\.\d{1,3})?$/.test(cpus) && Number(cpus) > 0, "cpus must be a positive number");
  const [, amount, unit] = /^([1-9]\d{0,5})([MG])$/.exec(memory) ?? [];
  check(amount !== undefined, "memory must be a size such as 512M or 2G");
  const options = [daemonOptions].flat();
  for (const option of options) {
    check(/^[a-z][a-z\d-]*=/.test(option), `the daemon option ${option} is not NAME=VALUE`);
  }
  const hash = createHash("sha256").update(`${directory} ${network}`).digest("hex");
  return {
    directory,
    network: network ?? "",
    bridge: `flp-${hash.slice(0, 6)}`,
    cpus: Number(cpus),
    memoryBytes: Number(amount) * 2 ** (unit === "G" ? 30 : 20),
    flags: options.map((option) => `--${option}`),
  };
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new ProviderError("invalid", message);
}
