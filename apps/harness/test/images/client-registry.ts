import { spawn } from "node:child_process";
import { once } from "node:events";
import { waitFor } from "@flotilla/test-support";
import type { NetworkCluster } from "../network/cluster.js";
import { writeFiles } from "./support.js";

/** Starts an image registry without logins on the test network's client. `address` is `IP:PORT`. */
export async function startClientRegistry(
  cluster: NetworkCluster,
  address: string,
): Promise<AsyncDisposable> {
  const storage = { filesystem: { rootdirectory: writeFiles(cluster.root, {}) } };
  const settings = JSON.stringify({ version: "0.1", storage, http: { addr: address } });
  const directory = writeFiles(cluster.root, { "registry.yml": settings });
  const [command, ...enter] = cluster.client.enter;
  const args = [...enter, "docker-registry", "serve", `${directory}/registry.yml`];
  const server = spawn(command, args, { stdio: "ignore" });
  const exited = once(server, "exit");
  await waitFor("the registry", async () => (await cluster.onClient("curl", address)).code === 0);
  return {
    async [Symbol.asyncDispose]() {
      server.kill("SIGKILL");
      await exited;
    },
  };
}
