import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { checkContainerSupport } from "@flotilla/container";
import { canCreateNetworks } from "@flotilla/test-support";
import { bold, say } from "./progress.js";

/** Returns the path of a static busybox, or undefined after printing why containers cannot run. */
export async function containerBusybox(): Promise<string | undefined> {
  const busybox = staticBusybox();
  const missing = [
    ...(await checkContainerSupport()).missing,
    ...(busybox === undefined ? ["a static busybox (apt-get install busybox-static)"] : []),
  ];
  if (missing.length === 0) return busybox;
  say(bold("Containers cannot run here, so the demo runs plain processes. Missing:"));
  for (const item of missing) say(`  - ${item}`);
  say();
  return undefined;
}

/** Returns whether machines can run in network namespaces, and prints the reason if not. */
export function canRunCompose(): boolean {
  const programs = { ip: "iproute2", nft: "nftables", conntrack: "conntrack" };
  const missing = Object.entries(programs).flatMap(([program, name]) =>
    onPath(program) ? [] : name,
  );
  const probe = "ip link add name v0 type vxlan id 1 dstport 4789 && nft add table ip probe";
  const isolated = ["--net", "--pid", "--fork", "--mount-proc", "sh", "-c", probe];
  if (missing.length === 0 && canCreateNetworks() && spawnSync("unshare", isolated).status === 0) {
    return true;
  }
  const needed = missing.join(", ") || "network namespaces, VXLAN or nftables in the kernel";
  say(
    bold(
      `The Compose demo cannot run here, so the demo runs single containers. Missing: ${needed}`,
    ),
  );
  say();
  return false;
}

/** The image has no libraries, so its busybox must not need any. */
function staticBusybox(): string | undefined {
  const path = onPath("busybox");
  if (path === undefined) return undefined;
  // With this variable the dynamic loader lists a program's libraries instead of running it.
  const env = { LD_TRACE_LOADED_OBJECTS: "1" };
  const { stdout } = spawnSync(path, ["echo", "static"], { env, encoding: "utf8" });
  return stdout === "static\n" ? path : undefined;
}

function onPath(program: string): string | undefined {
  const directories = (process.env["PATH"] ?? "").split(delimiter);
  return directories.map((directory) => join(directory, program)).find((path) => existsSync(path));
}
