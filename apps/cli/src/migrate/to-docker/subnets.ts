import { networksOf } from "../journal/records.js";
import { overlaps, subnetOf } from "../plan/networks.js";
import { type Row, refusal } from "../plan/rows.js";
import type { Session } from "../session.js";
import type { Examined } from "./examine.js";

/** Refuses each project for which Compose would create a network on a subnet that Docker uses. */
export async function subnetRefusals(
  { api, docker, journal }: Session,
  leaving: readonly Examined[],
): Promise<Row[]> {
  const { networks: inFlotilla = [] } = await api.network();
  const restored = networksOf(journal.state, leaving).map(({ network }) => network);
  const inDocker = [...(await docker.networks()), ...restored];

  const rows: Row[] = [];
  for (const { name, pool } of inFlotilla) {
    if (pool === undefined || inDocker.some(({ Name }) => Name === name)) continue;
    const owner = leaving.find(({ definedNetworks }) => definedNetworks.includes(name));
    const rival = inDocker.find((network) => {
      const subnet = subnetOf(network);
      return subnet !== undefined && overlaps(subnet, pool.subnet);
    });
    if (owner === undefined || rival === undefined) continue;
    const text = `Docker's network ${rival.Name} has taken the subnet of ${name}`;
    rows.push(
      refusal(owner.name, text, "remove that network, or give one of the two another subnet"),
    );
  }
  return rows;
}
