import { execFileSync } from "node:child_process";
import {
  createReadStream,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { allocatorExports } from "@flotilla/internal/allocator";
import { createSigningKey, writeRelease } from "@flotilla/update";
import { ociArchitecture } from "@flotilla/update/internal";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { freePorts, RealProcess, waitFor } from "../../src/index.js";
import { type Machine, Site } from "../membership/machines.js";

/** Limits that a stalled test machine does not reach. */
export const LIMITS = { rejoinMs: 150_000, healthyMs: 0 };

/**
 * Makes a directory with the layout of the self-contained archive. It runs the programs of `checkout`
 * with `node`, after the shell commands in `before`.
 */
export function cheapTree(
  parent: string,
  before = "",
  checkout = REPOSITORY,
  node = process.execPath,
): string {
  const top = mkdtempSync(join(parent, "tree-"));
  mkdirSync(join(top, "bin"));
  mkdirSync(join(top, "lib/flotilla/bin"), { recursive: true });
  symlinkSync(node, join(top, "lib/flotilla/node"));
  for (const name of ["flotilla", "flotillad"]) {
    const program = JSON.stringify(join(checkout, "bin", name));
    writeFileSync(join(top, "lib/flotilla/bin", name), `import(${program});\n`);
    const script = `#!/bin/sh\n${before}\nlibrary=$(dirname "$0")/../lib/flotilla\nexec "$library/node" "$library/bin/${name}" "$@"\n`;
    writeFileSync(join(top, "bin", name), script, { mode: 0o755 });
  }
  return top;
}

/** Machines that were installed from an archive, and a key that signs their releases. */
export class UpdateSite extends Site {
  readonly key = createSigningKey();
  /** The directory with the installed commands. */
  bin: string;

  /** `installed` is the root of the build that machines start with. Archives have this checkout. */
  constructor(installed = REPOSITORY) {
    super();
    this.bin = join(cheapTree(this.root, "", installed), "bin");
  }

  /** Returns a `bin` for a network cluster. As an init system would, it starts the launcher after the set-up. */
  launcherBin(): string {
    const bin = mkdtempSync(join(this.root, "bin-"));
    const script = `#!/bin/sh
case $1 in --data-dir=*) exec "\${1#*=}/update/launcher" "$@" ;; esac
exec "${this.bin}/flotillad" "$@"
`;
    writeFileSync(join(bin, "flotillad"), script, { mode: 0o755 });
    return bin;
  }

  async machine(name: string): Promise<Machine> {
    const ports = await freePorts(3);
    const listeners = ["api", "peer", "client"].map(
      (each, i) => `--listen-${each}=127.0.0.1:${ports[i]}`,
    );
    const flags = [
      `--name=${name}`,
      ...listeners,
      "--machine-ttl=30",
      "--network=false",
      `--metadata=host=${name}`,
    ];
    return this.add(name, { bin: this.bin, flags });
  }

  /** Creates a cluster that trusts the key. Each machine's process is its launcher. */
  async cluster(size: number): Promise<Machine[]> {
    let token = "";
    for (let i = 1; i <= size; i++) {
      const machine = await this.machine(`n${i}`);
      const { stdout, stderr } = await (i === 1
        ? machine.setUp("init")
        : machine.setUp("join", token));
      if (!stdout.includes("update/launcher --data-dir")) throw new Error(stdout + stderr);
      token ||= /^flotillad join (\S+)$/m.exec(stdout)[1];
      await launch(machine);
    }
    await this.machines[0].api.updates.trust(this.key.publicKey.pem);
    return this.machines;
  }

  /** Returns the path of an archive that runs the shell commands in `before` at every start. */
  archive(version: string, before = "", fill = (_top: string) => {}): string {
    const top = cheapTree(this.root, `${allocatorExports()}${before}`);
    fill(top);
    const file = join(this.root, `flotilla-${version}-linux-${process.arch}.tar.gz`);
    execFileSync("tar", ["-czf", file, "-C", top, "."]);
    return file;
  }

  async sign(version: string, payload = this.archive(version), more = {}): Promise<string> {
    const output = `${payload}.release`;
    const system = { architecture: ociArchitecture(process.arch), kind: "directory", format: 1 };
    await writeRelease({
      ...system,
      version,
      payload,
      output,
      privateKey: this.key.privateKey,
      ...more,
    });
    return output;
  }

  async publish(version: string, payload?: string, more = {}): Promise<void> {
    await this.machines[0].api.updates.publish(
      createReadStream(await this.sign(version, payload, more)),
    );
  }
}

/** Starts a machine's launcher, as an init system would, and waits until the machine is healthy. */
export async function launch(machine: Machine): Promise<void> {
  machine.daemon = new RealProcess({
    command: join(machine.data, "update/launcher"),
    args: [`--data-dir=${machine.data}`],
    log: join(machine.home, "launcher.log"),
    env: machine.env,
  });
  const { daemon } = machine;
  await waitFor(
    `${machine.name} to be healthy`,
    async () => (await machine.api.health()).status === "ok",
  ).catch((cause) => {
    throw new Error(`${cause.message}; its log ends:\n${daemon.output().slice(-2_000)}`, { cause });
  });
}

/** The version in the slot that is marked good, from the disk. */
export function committed({ data }: Machine): string {
  return JSON.parse(readFileSync(join(data, "update/current/release.json"), "utf8")).version;
}

/** Waits until the update to a version has stopped running, and returns the status. */
export function settled({ api }: Machine, version: string) {
  return waitFor(
    `the update to ${version} to end`,
    async () => {
      const status = await api.updates.status();
      return status.update?.version === version && status.update.phase !== "running" && status;
    },
    { timeoutMs: 600_000 },
  );
}
