import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { freePorts, waitFor } from "@flotilla/test-support";

/** Starts Debian's docker-registry on loopback. */
export async function startRegistry(directory: string) {
  mkdirSync(directory, { recursive: true });
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  const storage = { filesystem: { rootdirectory: `${directory}/data` } };
  const config = { version: "0.1", log: { level: "error" }, storage, http: { addr: host } };
  writeFileSync(`${directory}/config.yml`, JSON.stringify(config));
  const child = spawn("docker-registry", ["serve", `${directory}/config.yml`], { stdio: "ignore" });
  const exited = once(child, "exit");
  async function stop() {
    child.kill("SIGKILL");
    await exited;
  }
  try {
    await waitFor("the registry", async () => (await fetch(`http://${host}/v2/`)).ok);
  } catch (error) {
    await stop();
    throw error;
  }
  return { host, stop };
}

/** Arguments of `unshare` that run podman with its own storage, and keep its mounts private. */
export function podmanCommand(directory: string, ...args: string[]) {
  const paths = ["root", "runroot", "tmpdir"].map((name) => `--${name}=${directory}/${name}`);
  const options = [
    "--storage-driver=overlay",
    "--cgroup-manager=cgroupfs",
    "--events-backend=none",
  ];
  return ["-m", "podman", ...paths, ...options, ...args];
}
