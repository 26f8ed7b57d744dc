import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import type { NetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";

/** The callers of the everyday scenarios. Each has its own projects, whose names start with `prefix`. */
export const CALLERS = [
  { caller: "an admin", prefix: "", isLimited: false },
  { caller: "a credential that is limited to the project", prefix: "ci-", isLimited: true },
];

/**
 * Returns the keys of a service that counts as updated once `test` passes. A version that fails the
 * test then fails its update, however slow the machine is. With only a `monitor` time, it might outlive that.
 */
export const updatedWhen = (test: string, updateConfig: object = {}) => ({
  healthcheck: { test, start_period: "5m", start_interval: "200ms" },
  deploy: { update_config: { monitor: "0s", ...updateConfig } },
});

/** Creates a project, and returns the variables of a `deploy` credential that is limited to it. */
export async function limitedTo(cluster: NetworkCluster, project: string) {
  const [{ addresses, tls }] = cluster.machines;
  await cluster.api.projects.create(project);
  await cluster.api.projects.changeGrants(project, {
    grant: { images: ["localhost/busybox"], ports: ["9080-9082"] },
  });
  const { token } = await cluster.api.createToken({ name: project, role: "deploy", project });
  return { FLOTILLA_ENDPOINT: addresses.api, FLOTILLA_TOKEN: token, FLOTILLA_CA_FILE: tls.caFile };
}

/** Runs `flotilla compose` for a project on the first machine. With `ok`, it must succeed. */
export function commandsOf(
  cluster: NetworkCluster,
  name: string,
  file: string,
  isLimited: boolean,
) {
  const [{ host, env }] = cluster.machines;
  const credential = isLimited ? limitedTo(cluster, name) : {};
  const compose = async (...more: string[]) => {
    // A reboot changes `host.enter`.
    const [program, ...args] = [...host.enter, process.execPath, FLOTILLA, "compose"];
    return run(program, [...args, "-p", name, "-f", file, ...more], {
      env: { ...env, ...(await credential) },
      timeoutMs: 300_000,
    });
  };
  return {
    run: compose,
    async ok(...more: string[]) {
      const { code, stdout, stderr } = await compose(...more);
      expect(code, `${more.join(" ")}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    },
  };
}

/** A project directory on the first machine or the client, in which shell scripts run as a guide has them. */
export function shellProject(
  cluster: NetworkCluster,
  name: string,
  model: object,
  files: Record<string, string> = {},
  { isRemote = false, isLimited = false } = {},
) {
  const directory = writeFiles(cluster.root, files);
  const [first] = cluster.machines;
  const write = (content: object) =>
    writeFileSync(
      join(directory, "compose.yaml"),
      JSON.stringify({ name, ...content }).replaceAll("$", "$$$$"),
    );
  write(model);
  const socket = { FLOTILLA_ENDPOINT: `unix://${first.data}/api.sock` };
  const env = { ...process.env, ...first.env, ...(isRemote ? cluster.remoteEnv() : socket) };
  const command = (script: string) => [
    ...[...(isRemote ? cluster.client : first.host).enter, "sh", "-ec"],
    `flotilla() { "${process.execPath}" "${FLOTILLA}" "$@"; }; ${script}`,
  ];
  const granted = isLimited && limitedTo(cluster, name).then((own) => Object.assign(env, own));
  const run = async (script: string) => {
    await granted;
    return new Promise<{ code: number; stdout: string; stderr: string }>((resolve) => {
      const [program, ...args] = command(script);
      const child = execFile(program, args, { cwd: directory, env }, (_, stdout, stderr) =>
        resolve({ code: child.exitCode ?? -1, stdout, stderr }),
      );
      child.stdin?.end();
    });
  };
  return {
    directory,
    env,
    write,
    command,
    run,
    read: (path: string) => readFileSync(join(directory, path), "utf8"),
    /** The script must succeed. Returns its standard output. */
    async ok(script: string) {
      const { code, stdout, stderr } = await run(script);
      expect(code, `${script}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    },
  };
}
