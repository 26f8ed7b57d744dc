import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import type { NetworkCluster } from "../network/cluster.js";

/** Creates a project, and returns the variables of a `deploy` credential that is limited to it. */
export async function limitedTo(cluster: NetworkCluster, project: string, grant: object = {}) {
  const [{ addresses, tls }] = cluster.machines;
  await cluster.api.projects.create(project);
  await cluster.api.projects.changeGrants(project, {
    grant: { images: ["localhost/busybox"], ...grant },
  });
  const { token } = await cluster.api.createToken({ name: project, role: "deploy", project });
  return { FLOTILLA_ENDPOINT: addresses.api, FLOTILLA_TOKEN: token, FLOTILLA_CA_FILE: tls.caFile };
}

/** A project directory on the first machine or the client, in which shell scripts run as a guide has them. */
export function shellProject(
  cluster: NetworkCluster,
  name: string,
  model: object,
  files: Record<string, string> = {},
  { isRemote = false } = {},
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
  const env = { ...process.env, ...first.env, ...(!isRemote && socket) };
  const command = (script: string) => [
    ...[...(isRemote ? cluster.client : first.host).enter, "sh", "-ec"],
    `flotilla() { "${process.execPath}" "${FLOTILLA}" "$@"; }; ${script}`,
  ];
  const run = (script: string) =>
    new Promise<{ code: number; stdout: string; stderr: string }>((resolve) => {
      const [program, ...args] = command(script);
      const child = execFile(program, args, { cwd: directory, env }, (_, stdout, stderr) =>
        resolve({ code: child.exitCode ?? -1, stdout, stderr }),
      );
      child.stdin?.end();
    });
  return {
    ...{ directory, env, write, command, run },
    read: (path: string) => readFileSync(join(directory, path), "utf8"),
    /** The script must succeed. Returns its standard output. */
    async ok(script: string) {
      const { code, stdout, stderr } = await run(script);
      expect(code, `${script}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    },
  };
}
