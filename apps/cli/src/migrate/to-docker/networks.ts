import { rivalError } from "../docker/network-owners.js";
import { readPresent } from "../docker/networks.js";
import { blockedNames } from "../guard/blocks.js";
import { networksOf } from "../journal/records.js";
import { type Row, refusal, refusalOfError } from "../plan/rows.js";
import type { Session } from "../session.js";
import type { Examined } from "./examine.js";

/** Refuses each project that would not get its networks in Docker, if exactly these projects leave. */
export async function networkRefusals(
  { docker, journal }: Session,
  leaving: readonly Examined[],
): Promise<Row[]> {
  const present = await readPresent(docker, leaving);
  const blocked = await blockedNames(docker);
  const restored = networksOf(journal.state, leaving);
  const available = [
    ...present.networks.map(({ Name }) => Name),
    ...restored.map(({ network }) => network.Name),
    ...leaving.flatMap(({ definedNetworks }) => definedNetworks),
  ];

  return leaving.flatMap((project) => {
    const rival = rivalError(networksOf(journal.state, [project]), restored, present);
    if (rival) return refusalOfError(project.name, rival);

    const missing = project.externalNetworks.filter((name) => !available.includes(name));
    return missing.map((name) => {
      const unblock = blocked.includes(name) ? `docker network rm ${name}; ` : "";
      const hint = `run ${unblock}docker network create ${name}`;
      return refusal(project.name, `Docker has no network ${name}`, hint);
    });
  });
}
