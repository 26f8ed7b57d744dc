import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type {
  ContainerSpec,
  ProcessExit,
  ProcessSpec,
  RuntimeOptions,
  Sandbox,
  SandboxSpec,
  Warning,
} from "../src/index.js";
import { checkContainerSupport } from "../src/index.js";
import { defaultPerl } from "../src/programs.js";
import { busyboxRoot, CONTAINER_CASES } from "./containers.js";
import { observe, temporaryDirectory, testRuntime, until } from "./support.js";

const { available, limitations } = await checkContainerSupport();

/** The container runtimes to test. OCI_RUNTIMES=/path/crun,/path/runc tests other builds. */
export const IMAGE_RUNTIMES: string[] =
  !available || limitations.some((text) => text.includes("user namespaces"))
    ? []
    : [...new Set(CONTAINER_CASES.map(({ oci }) => oci))];

/** A busybox layer with every applet. */
export async function busyboxLayer(): Promise<string> {
  const root = await busyboxRoot();
  const applets = execFileSync("/bin/busybox", ["--list"], { encoding: "utf8" }).trim().split("\n");
  await Promise.all(
    applets.map((name) => symlink("busybox", join(root, "bin", name)).catch(() => {})),
  );
  return root;
}

/** A directory with the content that a shell script creates in it. */
export async function layerOf(script: string): Promise<string> {
  const directory = join(await temporaryDirectory(), "layer");
  await mkdir(directory);
  execFileSync("sh", ["-ec", `umask 022; chmod 755 .; ${script}`], { cwd: directory });
  return directory;
}

type Options = Partial<Omit<ContainerSpec, "root">> & { process?: Partial<ProcessSpec> };

/** A sandbox, and shorthands to run shell scripts in a container of the given layers. */
export async function observeImage(
  options: Partial<RuntimeOptions>,
  { layers, ...sandboxSpec }: Partial<SandboxSpec> & { layers?: string[] } = {},
) {
  const scratch = await temporaryDirectory();
  const root = {
    layers: layers ?? [await busyboxLayer()],
    upper: join(scratch, "upper"),
    work: join(scratch, "work"),
  };
  const directory = options.directory ?? (await temporaryDirectory());
  const warnings: Warning[] = [];
  const runtime = await testRuntime({ ...options, directory, onWarning: (w) => warnings.push(w) });
  const observed = await observe(runtime, sandboxSpec);
  const { sandbox, output } = observed;
  const specOf = (script: string, { process, ...container }: Options = {}): ProcessSpec => ({
    path: "sh",
    argv: ["sh", "-c", script],
    environment: {},
    container: { root, network: "none", ...container },
    ...process,
  });
  /** Runs to the end and returns both output streams. Throws if the process cannot start. */
  const text = async (script: string, more?: Options): Promise<string> => {
    output.stdout = output.stderr = "";
    const running = await sandbox.exec(specOf(script, more));
    const failure = await running.executed;
    if (failure) throw Object.assign(new Error(failure.message), failure);
    await running.exited;
    return output.stdout + output.stderr;
  };
  /** Starts a container that stays up. */
  const start = async (more?: Options, script = "echo ready; exec sleep 1000") => {
    output.stdout = "";
    const running = await sandbox.exec(specOf(script, more));
    const failure = await running.executed;
    if (failure) throw new Error(failure.message);
    await until(() => output.stdout.includes("ready\n"));
    return running;
  };
  const enter = (script: string, process: Partial<ProcessSpec> = {}) =>
    text(script, { process: { container: "enter", ...process } });
  return { ...observed, runtime, directory, root, warnings, specOf, text, start, enter };
}

/**
 * Options for a runtime whose "host" network is a new namespace with a loopback interface, so that
 * tests can use fixed ports. The command `setUp` runs first, in a mount namespace of its own.
 */
export async function isolatedHost(setUp = "true"): Promise<Partial<RuntimeOptions>> {
  const perl = join(await temporaryDirectory(), "perl");
  const isolated = `exec unshare -nm sh -c '/bin/busybox ip link set lo up && ${setUp} && exec "$@"' sh`;
  const script = `case $1 in *spawner.pl) ${isolated} ${defaultPerl()} "$@";; esac`;
  await writeFile(perl, `#!/bin/sh\n${script}\nexec ${defaultPerl()} "$@"\n`, { mode: 0o700 });
  return { perl };
}

const TINI = "/usr/bin/tini-static";

/** Whether the Debian package tini is installed. */
export const hasTini: boolean = existsSync(TINI);

/**
 * Runs a shell below tini, which sleeps in sigtimedwait and so shows neither a handler nor a blocked
 * signal. The shell exits with code 3 on SIGTERM. Returns how the container exits on that signal.
 */
export async function stopTini(sandbox: Sandbox, container: ContainerSpec): Promise<ProcessExit> {
  let output = "";
  sandbox.onOutput = ({ data }) => {
    output += Buffer.from(data);
  };
  const script = "trap 'exit 3' TERM; echo ready; while :; do sleep 0.05; done";
  const { pid, exited } = await sandbox.exec({
    path: "/tini",
    argv: ["/tini", "--", "sh", "-c", script],
    environment: {},
    container: { ...container, mounts: [{ kind: "bind", source: TINI, path: "/tini" }] },
  });
  await until(() => output.includes("ready"));
  await sandbox.signal(pid, "SIGTERM");
  return exited;
}
