import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { assembleImage, MANIFEST } from "../images/assemble.js";
import { writeFiles } from "../images/support.js";
import { runOn } from "../network/cluster.js";
import { REGISTRY } from "./week.js";

/** Starts the week's image registry in a host's network. Its files are below `parent`. */
export async function startWeekRegistry(host: TestHost, parent: string) {
  const storage = { filesystem: { rootdirectory: writeFiles(parent, {}) } };
  const settings = JSON.stringify({ version: "0.1", storage, http: { addr: REGISTRY } });
  const file = join(writeFiles(parent, { "registry.yml": settings }), "registry.yml");
  const [enter, ...prefix] = host.enter;
  const server = spawn(enter, [...prefix, "docker-registry", "serve", file], { stdio: "ignore" });
  const exited = once(server, "exit");
  await waitFor("the registry", async () => {
    return (await runOn(host, "curl", "--noproxy", "*", REGISTRY)).code === 0;
  });

  const busybox = writeFiles(parent, {});
  const install =
    "chmod 755 .; mkdir bin tmp; cp /bin/busybox bin; chroot . /bin/busybox --install -s /bin";
  execFileSync("sh", ["-ec", install], { cwd: busybox });

  const curl = (args: string[], input?: Buffer) =>
    `${execFileSync(enter, [...prefix, "curl", "-fsS", "--noproxy", "*", ...args], { input })}`;
  const put = (url: string, type: string, bytes: Buffer) =>
    curl(["-XPUT", "-H", `Content-Type: ${type}`, "--data-binary", "@-", url], bytes);

  return {
    /** Publishes an image of BusyBox that runs a shell script. `reference` is `NAME:TAG`. */
    publish(reference: string, script: string): void {
      const [name, tag] = reference.split(":");
      const base = `http://${REGISTRY}/v2/${name}`;
      const config = { Env: ["PATH=/bin"], Cmd: ["sh", "/start"] };
      const { manifest, blobs } = assembleImage(
        [busybox, writeFiles(parent, { start: script })],
        config,
      );
      for (const [digest, bytes] of blobs) {
        const upload = curl(["-XPOST", "-w", "%header{location}", `${base}/blobs/uploads/`]);
        put(`${upload}&digest=${digest}`, "application/octet-stream", bytes);
      }
      put(`${base}/manifests/${tag}`, MANIFEST, blobs.get(manifest.digest));
    },
    async [Symbol.asyncDispose]() {
      server.kill("SIGKILL");
      await exited;
    },
  };
}
