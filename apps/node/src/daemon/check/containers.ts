import { resolve } from "node:path";
import { checkContainerSupport } from "@flotilla/container";
import { listOciRuntimes } from "@flotilla/container/internal";
import { messageOf } from "@flotilla/internal";
import type { Config } from "../../config/options.js";
import { readIfPresent } from "../../pki/files.js";
import type { Problem } from "./problem.js";
import { installHint } from "./programs.js";
import { runTrialContainer } from "./trial-container.js";
import { createTrialNetwork } from "./trial-network.js";

/** The result of {@link checkContainers}. */
export interface ContainerCheck {
  readonly problems: readonly Problem[];
  /** Says what has worked. */
  readonly success?: string;
  /** The runtime that works, if the daemon would choose another by itself. */
  readonly betterRuntime?: string;
}

/** Starts a container with each suitable runtime in turn, until one works. */
export async function checkContainers(config: Config, path: string): Promise<ContainerCheck> {
  if (config["docker-engine"] !== "off") return { problems: [] };
  const problems: Problem[] = [];
  const add = (what: string, hint: string): void =>
    void problems.push({ severity: "error", what, hint });
  const wanted = config["oci-runtime"];
  const installed = (await listOciRuntimes()).filter(
    ({ program }) => wanted === "auto" || program === wanted,
  );
  const candidates = installed.filter(({ isTooOld }) => wanted !== "auto" || !isTooOld);
  const [old] = installed;
  if (old !== undefined && candidates.length === 0) {
    const other = old.program === "crun" ? "runc" : "crun";
    add(`${old.program} ${old.version} is too old to run containers`, installHint(other, path));
    return { problems };
  }
  const { missing } = await checkContainerSupport({ oci: wanted });
  if (missing.length > 0) {
    add("this machine cannot run containers", `it needs ${missing.join(", and ")}`);
    return { problems };
  }
  using network = !config.network
    ? undefined
    : await createTrialNetwork().catch((error: unknown) => {
        const hint = "it needs iproute2, nftables, and a kernel with veth, bridge and nf_tables";
        return void add(`cannot create a container network: ${messageOf(error)}`, hint);
      });
  const failures: string[] = [];
  for (const { program, version } of candidates) {
    try {
      await runTrialContainer(program, resolve(config["data-dir"]), network);
    } catch (error) {
      failures.push(`${program}: ${messageOf(error)}`);
      continue;
    }
    const success = `${program} ${version} ran a container${network ? " with a network" : ""}`;
    return { problems, success, ...(failures.length > 0 && { betterRuntime: program }) };
  }
  const usual =
    candidates.length === 1 && wanted === "auto"
      ? `to try another runtime, ${installHint(candidates[0]?.program === "crun" ? "runc" : "crun", path)}`
      : "look for denials by SELinux or AppArmor in journalctl -k";
  const hint = isInUserNamespace()
    ? "this is an unprivileged container, such as an LXC guest; use a virtual machine"
    : usual;
  add(`a trial container failed with ${failures.join(", and with ")}`, hint);
  return { problems };
}

function isInUserNamespace(): boolean {
  return !/^\s*0\s+0\s+4294967295$/m.test(readIfPresent("/proc/self/uid_map") ?? "0 0 4294967295");
}
