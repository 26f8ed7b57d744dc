import { existsSync } from "node:fs";
import { availableParallelism, machine, release, totalmem } from "node:os";
import { VERSION } from "../../../version.js";
import { API_VERSION, type DockerCall, type Endpoint, reply, visible } from "./call.js";
import { machineInfo } from "./machine-info.js";

/** The release of Docker that has {@link API_VERSION}. Clients choose their workarounds by it. */
const ENGINE_VERSION = "28.5.0+flotilla";
const MIN_API_VERSION = "1.12";

const NO_COMMIT = { ID: "N/A", Expected: "N/A" };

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
  // There is no containerd, and Docker has `N/A` for a commit that it cannot tell.
  ContainerdCommit: NO_COMMIT,
  RuncCommit: NO_COMMIT,
  InitCommit: NO_COMMIT,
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
    // A build records no time. Clients parse this one, which is Go's zero time.
    BuildTime: "0001-01-01T00:00:00Z",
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
    ...(await machineInfo(call)),
    NEventsListener: call.catalog.events.followerCount,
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
    OSVersion: VERSION,
    OSType: "linux",
    Architecture: machine(),
    KernelVersion: release(),
    CgroupVersion: existsSync("/sys/fs/cgroup/cgroup.controllers") ? "2" : "1",
    DockerRootDir: config["data-dir"],
  });
};
