import { createRequire } from "node:module";
import { toJson } from "../../output/go-functions.js";
import { compileTemplate } from "../../output/go-template.js";
import type { Verb } from "./verb.js";

/** The release of Docker whose command line these verbs follow. Scripts compare it. */
const VERSION = "28.5.0+flotilla";
const UNAME: Readonly<Record<string, string>> = { amd64: "x86_64", arm64: "aarch64" };

function formatted(format: string | undefined, data: object, indent = ""): string {
  if (format) return `${format === "json" ? toJson(data) : compileTemplate(format)(data)}\n`;
  const lines = Object.entries(data).map(([name, value]) => {
    const text =
      typeof value === "object" ? `\n${formatted("", value, `${indent} `)}` : ` ${value}\n`;
    return `${indent}${name.replace("ServerVersion", "Server Version")}:${text}`;
  });
  return lines.join("");
}

/** `flotilla docker version`. With `line`, it is `--version`, which needs no cluster. */
export const version: Verb<{ format?: string; line?: boolean }> = async (
  { context },
  _,
  options,
) => {
  const { api, output } = context;
  if (options.line) return output.write(`Docker version ${VERSION}, build flotilla\n`);
  const own = createRequire(import.meta.url)("@flotilla/cli/package.json") as { version: string };
  const cluster = await api.cluster();
  const machine = (await api.machines()).find(({ id }) => id === cluster.machine);
  const side = (release: string, Os: string, Arch: string | undefined): object => ({
    Version: VERSION,
    Os,
    ...(Arch && { Arch }),
    Platform: { Name: `Flotilla ${release}` },
  });
  const Client = side(own.version, process.platform, process.arch.replace("x64", "amd64"));
  const Server = side(cluster.version, "linux", machine?.architecture);
  await output.write(formatted(options.format, { Client, Server }));
};

/** `flotilla docker info`. The hardware is that of the machine that answers. */
export const info: Verb<{ format?: string }> = async ({ context: { api, output } }, _, options) => {
  const [cluster, machines] = await Promise.all([api.cluster(), api.machines()]);
  const { architecture } = machines.find(({ id }) => id === cluster.machine) ?? {};
  const report = (await api.reports()).reports.find(({ machine }) => machine === cluster.machine);
  const data = {
    ID: cluster.clusterId,
    Name: cluster.name,
    Machines: machines.length,
    ServerVersion: VERSION,
    OperatingSystem: `Flotilla ${cluster.version}`,
    OSType: "linux",
    ...(architecture && { Architecture: UNAME[architecture] ?? architecture }),
    ...(report && { NCPU: report.cpus, MemTotal: report.memory.totalBytes }),
    Swarm: { LocalNodeState: "inactive" },
  };
  await output.write(formatted(options.format, data));
};
