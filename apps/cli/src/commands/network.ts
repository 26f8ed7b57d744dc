import type { NetworkAttachment, NetworkInfo, NetworkPorts } from "@flotilla/client";
import type { Command } from "commander";
import type { Context, ContextOf } from "../command-context.js";
import { formatOption } from "../output/format-option.js";
import { type Columns, rowsText } from "../output/rows.js";

/** A row of `network ls`. */
interface NetworkSummary {
  readonly name: string;
  readonly internal: boolean;
  readonly units: readonly string[];
  readonly services: readonly string[];
}

/** Adds `flotilla network`. */
export function addNetwork(program: Command, context: ContextOf): void {
  const network = program.command("network").description("inspect the container network");
  network
    .command("status", { isDefault: true })
    .description("show the tunnel, whether it is encrypted, and each machine's subnet")
    .allowExcessArguments(false)
    .addOption(formatOption())
    .action((_: unknown, command: Command) => status(context(command)));

  function addList<Row>(
    name: string,
    description: string,
    rowsOf: (info: NetworkInfo) => readonly Row[],
    columnsOf: (info: NetworkInfo) => Columns<Row>,
  ): Command {
    return network
      .command(name)
      .description(description)
      .option("--no-legend", "omit the heading")
      .addOption(formatOption())
      .action(async (_: unknown, command: Command) => {
        const { api, output } = context(command);
        const info = await api.network();
        const columns = columnsOf(info);
        await output.show([...rowsOf(info)], (rows) =>
          rowsText(rows, columns, Object.keys(columns), output),
        );
      });
  }

  addList("ls", "list the networks that have containers or services", summaries, () => ({
    network: ({ name }) => name,
    internal: ({ internal }) => (internal ? "yes" : "no"),
    containers: ({ units }) => String(units.length),
    services: ({ services }) => services.join(", "),
  })).alias("list");
  addList(
    "containers",
    "list the containers' addresses and published ports",
    ({ attachments }) => attachments,
    ({ machines }): Columns<NetworkAttachment> => ({
      unit: ({ unit }) => unit,
      machine: ({ machine }) => machines.find((each) => each.machine === machine)?.name ?? machine,
      address: ({ address }) => address,
      healthy: ({ healthy }) => (healthy ? "yes" : "no"),
      networks: ({ networks }) => networks.map(({ name }) => name).join(", "),
      ports: ({ ports }) => ports.map(portsText).join(", "),
    }),
  );
  addList(
    "services",
    "list the service addresses and their backends",
    ({ services }) => services,
    () => ({
      network: (service) => service.network,
      service: ({ name }) => name,
      address: ({ address }) => address,
      backends: ({ backends }) => backends.join(", "),
    }),
  );
}

async function status({ api, output }: Context): Promise<void> {
  const info = await api.network();
  await output.show(info, ({ range, backend, encrypted, machines, attachments }) => {
    if (machines.length === 0) {
      return "Container networking is off on all machines. Start flotillad as root with --network=true.\n";
    }
    const columns: Columns<NetworkInfo["machines"][number]> = {
      machine: ({ name, machine }) => name ?? machine,
      state: ({ state }) => state,
      subnet: ({ subnet }) => subnet ?? "-",
      endpoint: ({ endpoint }) => endpoint,
      wireguard: ({ wireguard }) => wireguard ?? "no",
      containers: ({ machine }) =>
        String(attachments.filter((each) => each.machine === machine).length),
    };
    return [
      `Tunnel: ${backend === "vxlan" ? "VXLAN" : "WireGuard"} (${encrypted ? "" : "not "}encrypted)`,
      `Range:  ${range ?? "none until a container needs a network"}`,
      "",
      rowsText(machines, columns, Object.keys(columns), output),
    ].join("\n");
  });
}

function summaries({ attachments, services }: NetworkInfo): NetworkSummary[] {
  const members = attachments.flatMap(({ unit, networks }) =>
    networks.map((each) => ({ ...each, unit })),
  );
  const names = new Set([...members.map(({ name }) => name), ...services.map((s) => s.network)]);
  return [...names].sort().map((name) => {
    const own = members.filter((member) => member.name === name);
    return {
      name,
      internal: own.length > 0 && own.every(({ internal }) => internal),
      units: own.map(({ unit }) => unit),
      services: services.filter(({ network }) => network === name).map((service) => service.name),
    };
  });
}

/** Docker's notation, such as `127.0.0.1:8000-8001->80-81/tcp`. */
function portsText({ ip, host, container, count, protocol }: NetworkPorts): string {
  const span = (first: number): string =>
    count > 1 ? `${first}-${first + count - 1}` : `${first}`;
  return `${ip === undefined ? "" : `${ip}:`}${span(host)}->${span(container)}/${protocol}`;
}
