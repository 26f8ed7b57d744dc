import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { availableParallelism, machine, release, totalmem } from "node:os";
import { cgroupControllers } from "../../../cgroup-controllers.js";
import { VERSION } from "../../../version.js";
import { API_VERSION, type DockerCall, type Endpoint, reply, visible } from "./call.js";

/** The release of Docker that has {@link API_VERSION}. Clients choose their workarounds by it. */
const ENGINE_VERSION = "28.5.0+flotilla";
const MIN_API_VERSION = "1.12";

/** The fields of `/info` that are the same on every machine. Drivers have the names of Docker's equivalents. */
const COMMON_INFO = {
  ContainersPaused: 0,
  Debug: false,
  ExperimentalBuild: false,
  OomKillDisable: false,
  LiveRestoreEnabled: true,
  Isolation: "",
  GenericResources: null,
  NGoroutines: 0,
  Labels: [],
  Warnings: null,
  Driver: "overlay2",
  DriverStatus: [],
  LoggingDriver: "local",
  CgroupDriver: "cgroupfs",
  Plugins: {
    Volume: ["local"],
    Network: ["bridge", "host", "ipvlan", "macvlan", "null"],
    Authorization: null,
    Log: ["local"],
  },
  IndexServerAddress: "https://index.docker.io/v1/",
  // Clients in Go dereference it.
  RegistryConfig: {},
  Swarm: {
    NodeID: "",
    NodeAddr: "",
    Error: "",
    LocalNodeState: "inactive",
    ControlAvailable: false,
    RemoteManagers: null,
  },
};

/** `GET /_ping`. Its headers are those of every response. */
export function ping({ response }: Pick<DockerCall, "response">): void {
  const headers = { "Content-Type": "text/plain; charset=utf-8", "Content-Length": 2 };
  response.writeHead(200, { ...headers, "Cache-Control": "no-store", Swarm: "inactive" }).end("OK");
}

/** `GET /version`. */
export const version: Endpoint = ({ response, backend: { view, machineId } }) => {
  const own = view.machines.get(machineId)?.value;
  const Details = {
    ApiVersion: API_VERSION,
    MinAPIVersion: MIN_API_VERSION,
    GitCommit: "",
    GoVersion: "",
    Os: "linux",
    Arch: own?.architecture ?? "",
    KernelVersion: release(),
  };
  reply(response, {
    Platform: { Name: `Flotilla ${own?.version ?? VERSION}` },
    Components: [
      { Name: "Engine", Version: ENGINE_VERSION, Details: { ...Details, Experimental: "false" } },
    ],
    Version: ENGINE_VERSION,
    ...Details,
  });
};

/** `GET /info`. The counts are of the client's containers, and all else is of its machine. */
export const info: Endpoint = async (call) => {
  const { machineId, config } = call.backend;
  const all = visible(call).map(({ details }) => details);
  const running = all.filter(({ dockerState }) => dockerState === "running").length;
  reply(call.response, {
    ...COMMON_INFO,
    ...(await kernelInfo(machineId)),
    ...unsetProxies(),
    ID: machineId,
    Name: config.name,
    ServerVersion: ENGINE_VERSION,
    Containers: all.length,
    ContainersRunning: running,
    ContainersStopped: all.length - running,
    Images: new Set(all.map(({ digest }) => digest)).size,
    NCPU: availableParallelism(),
    MemTotal: totalmem(),
    SystemTime: new Date().toISOString(),
    OperatingSystem: "Flotilla",
    OSType: "linux",
    Architecture: machine(),
    KernelVersion: release(),
    CgroupVersion: existsSync("/sys/fs/cgroup/cgroup.controllers") ? "2" : "1",
    DockerRootDir: config["data-dir"],
  });
};

async function kernelInfo(machineId: string): Promise<object> {
  const controllers = await cgroupControllers(machineId);
  const limitsCpu = controllers.includes("cpu");
  const forwarding = await readFile("/proc/sys/net/ipv4/ip_forward", "utf8").catch(() => undefined);
  return {
    MemoryLimit: controllers.includes("memory"),
    PidsLimit: controllers.includes("pids"),
    CpuCfsPeriod: limitsCpu,
    CpuCfsQuota: limitsCpu,
    CPUShares: limitsCpu,
    ...(forwarding !== undefined && { IPv4Forwarding: forwarding.trim() === "1" }),
  };
}

/** A proxy that is set stays absent, because its URL may have a password. */
function unsetProxies(): object {
  const isUnset = (name: string): boolean => !process.env[name] && !process.env[name.toLowerCase()];
  return {
    ...(isUnset("HTTP_PROXY") && { HttpProxy: "" }),
    ...(isUnset("HTTPS_PROXY") && { HttpsProxy: "" }),
    ...(isUnset("NO_PROXY") && { NoProxy: "" }),
  };
}
