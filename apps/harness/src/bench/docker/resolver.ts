import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { type TestNetwork, waitFor } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import { RealProcess } from "../../process/real-process.js";
import { GATEWAY } from "./registry.js";

/** A name that only the network's resolver knows. */
export const OUTSIDE_NAME = "api.example.test";
const TTL_SECONDS = 60;

/** Starts the resolver that the machines use, in the namespace of the network's bridge. */
export async function startResolver(
  network: TestNetwork,
  directory: string,
): Promise<AsyncDisposable> {
  const install = 'command -v dnsmasq || sh "$0" dnsmasq-base';
  execFileSync("sh", ["-c", install, join(REPOSITORY, "scripts/apt-install.sh")]);
  const [command = "", ...enter] = network.enter;
  const args = [
    ...enter,
    "dnsmasq",
    "--no-daemon",
    "--conf-file=/dev/null",
    "--no-resolv",
    "--no-hosts",
    "--bind-interfaces",
    `--listen-address=${GATEWAY}`,
    `--host-record=${OUTSIDE_NAME},${GATEWAY},fd77::254,${TTL_SECONDS}`,
  ];
  const server = new RealProcess({ command, args, log: join(directory, "resolver.log") });
  await waitFor("the resolver", () => server.output().includes("started"));
  return { [Symbol.asyncDispose]: async () => void (await server.kill()) };
}
