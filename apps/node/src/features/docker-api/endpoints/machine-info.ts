import { readdir } from "node:fs/promises";
import { findInit } from "@flotilla/container/internal";
import { cgroupControllers, unifiedLimits } from "../../../cgroup-controllers.js";
import { CDI_DIRECTORIES } from "../../devices/index.js";
import { hasAppArmor, readProc } from "../view/read-proc.js";
import type { Backend, DockerCall } from "./call.js";

const PROXIES = { HttpProxy: "HTTP_PROXY", HttpsProxy: "HTTPS_PROXY", NoProxy: "NO_PROXY" };

/** Docker's replacement for a user or a password. */
const MASK = "xxxxx";

/**
 * Returns the fields of `/info` that depend on this machine's kernel, programs and settings. A client that
 * sees only a project does not learn the machine's proxies and image registries.
 */
export async function machineInfo({ backend, client }: DockerCall): Promise<object> {
  const seesHosts = client.project === undefined;
  const descriptors = await readdir("/proc/self/fd").catch(() => undefined);
  return {
    ...(await kernelInfo(backend.machineId)),
    ...(await runtimeInfo(backend)),
    ...proxyInfo(process.env, seesHosts),
    RegistryConfig: registryInfo(backend, seesHosts),
    NFd: descriptors?.length,
  };
}

async function kernelInfo(machineId: string): Promise<object> {
  const controllers = await cgroupControllers(machineId);
  const { swap, cpuset } = await unifiedLimits(machineId);
  const limitsCpu = controllers.includes("cpu");
  const isOn = (setting: string): boolean => readProc(`/proc/sys/net/${setting}`).trim() === "1";
  return {
    MemoryLimit: controllers.includes("memory"),
    SwapLimit: swap,
    PidsLimit: controllers.includes("pids"),
    CpuCfsPeriod: limitsCpu,
    CpuCfsQuota: limitsCpu,
    CPUShares: limitsCpu,
    CPUSet: cpuset,
    // Clients warn that containers have no network without it. Each link forwards as soon as one needs that.
    IPv4Forwarding: true,
    BridgeNfIptables: isOn("bridge/bridge-nf-call-iptables"),
    BridgeNfIp6tables: isOn("bridge/bridge-nf-call-ip6tables"),
  };
}

async function runtimeInfo({ runtimes }: Backend): Promise<object> {
  const { installed, used } = await runtimes;
  return {
    Runtimes: Object.fromEntries(installed.map(({ program, path }) => [program, { path }])),
    DefaultRuntime: used ?? "",
    InitBinary: findInit() ?? "",
    CDISpecDirs: used ? CDI_DIRECTORIES : [],
    // Not `userns`, from which clients conclude that files have shifted owners on the host.
    SecurityOptions: [
      ...(hasAppArmor() ? ["name=apparmor"] : []),
      "name=seccomp,profile=builtin",
      "name=cgroupns",
    ],
  };
}

/** Returns the proxy settings in an environment, without their credentials. */
export function proxyInfo(environment: NodeJS.ProcessEnv, seesHosts: boolean): object {
  const entries = Object.entries(PROXIES).map(([field, name]) => {
    const value = environment[name.toLowerCase()] || environment[name] || "";
    return [field, seesHosts ? withoutCredentials(value) : value && MASK];
  });
  return Object.fromEntries(entries);
}

function registryInfo({ config }: Backend, seesHosts: boolean): object {
  const insecure = seesHosts ? config["insecure-registries"] : [];
  const mirrors = seesHosts ? config["registry-mirrors"]["docker.io"] : undefined;
  const indexes = insecure
    .filter((entry) => !entry.includes("/"))
    .map((Name) => [Name, { Name, Mirrors: [], Secure: false, Official: false }]);
  return {
    IndexConfigs: Object.fromEntries(indexes),
    InsecureRegistryCIDRs: insecure.filter((entry) => entry.includes("/")),
    Mirrors: mirrors?.map(withoutCredentials) ?? null,
  };
}

function withoutCredentials(url: string): string {
  return url.replace(/^(\w+:\/\/)?.*@/s, `$1${MASK}:${MASK}@`);
}
