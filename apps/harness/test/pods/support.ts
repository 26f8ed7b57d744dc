import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { BUSYBOX, type NetworkCluster, type NetworkMachine } from "../network/cluster.js";

/** Returns a container's file. `more` continues [Container]. */
export function container(pod: string, script: string, more = ""): string {
  return `[Container]\nImage=${BUSYBOX}\nPod=${pod}\nExec=sh -c "${script}"\n${more}\n`;
}

/** Answers on port 80 with this word and the host name. */
export const serve = (word: string, address = "80"): string =>
  `mkdir /www; echo ${word} $$(hostname) >/www/index.html; exec httpd -f -p ${address} -h /www`;

export const IDLE = "exec sleep 3600";

/** Writes files into a new folder, and returns a function that gives their paths. */
export function folderOf({ root }: NetworkCluster, files: Record<string, string>) {
  const folder = mkdtempSync(join(root, "pod-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return (name: string): string => join(folder, name);
}

/** Runs a script in a container, and returns all of its output. */
export async function shell({ api }: NetworkCluster, unit: string, script: string) {
  let text = "";
  for await (const output of api.exec(`${unit}.service`, { argv: ["sh", "-c", script] })) {
    if (output.type === "output") text += Buffer.from(output.data, "base64");
  }
  return text.trim();
}

/** Waits until a script in a container prints this text. */
export function prints(cluster: NetworkCluster, unit: string, script: string, text: string) {
  return waitFor(`${script} in ${unit} to print ${text}`, async () => {
    const printed = await shell(cluster, unit, script);
    if (printed !== text) throw new Error(`it printed ${printed}`);
    return true;
  });
}

export async function stateOf({ api }: NetworkCluster, unit: string) {
  return (await api.states()).find(({ name }) => name === `${unit}.service`);
}

/** Lists what pods have on a machine: idle processes, bundles, network namespaces and links. */
export async function podParts(machine: NetworkMachine): Promise<string[]> {
  const script = `grep -ls '^flotilla-pod' /proc/[0-9]*/cmdline; ls /run/netns | grep flotillav
    ls ${machine.data}/runtime/bundles/ | grep -v -x -e owner -e stage; ip -o link | grep flotillav`;
  return (await machine.exec("sh", "-c", script)).stdout.split("\n").filter(Boolean);
}
