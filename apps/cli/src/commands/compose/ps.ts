import type { UnitDetail, UnitInfo } from "@flotilla/client";
import { machineNames } from "../../output/machine-names.js";
import { table } from "../../output/table.js";
import { containerName, selectDeployed } from "./deployed.js";
import { ingressUrls, publishedPorts } from "./endpoints.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { statesOf, statusOf } from "./status.js";
import { readSnapshot } from "./up/cluster-poller.js";

/** `flotilla compose ps`. */
export async function ps(
  invocation: Invocation,
  names: readonly string[],
  { quiet = false }: { readonly quiet?: boolean },
): Promise<void> {
  const { context } = invocation;
  const { api, output } = context;
  const project = await projectNameOf(invocation);
  const [{ units, states }, portsOf, machineName] = await Promise.all([
    readSnapshot(api),
    publishedPorts(api),
    machineNames(context),
  ]);
  // Running replicas with the same file share one request.
  const details = new Map<string, Promise<UnitDetail | undefined>>();
  const detailOf = ({ name, hash, current }: UnitInfo): Promise<UnitDetail | undefined> => {
    const key = `${hash} ${current}`;
    const detail = details.get(key) ?? api.findUnit(name);
    details.set(key, detail);
    return detail;
  };
  const rows = selectDeployed(units, project, names).flatMap(({ service, instances }) =>
    instances.map(async (unit) => {
      const { content = "", awaits } = (await detailOf(unit)) ?? {};
      const reason = unit.unplaced ?? awaits;
      return statesOf(unit, states).map((state) => ({
        name: containerName(service, unit.name),
        service,
        unit: unit.name,
        machine: state?.machine ?? unit.target,
        status: statusOf(unit, state),
        reason: state?.progress ?? reason,
        restarts: state?.restarts ?? 0,
        image: /^Image=(.*)$/m.exec(content)?.[1] ?? "",
        endpoints: [
          ...ingressUrls(unit.name, content),
          ...portsOf(unit.pod ?? unit.name, state?.machine),
        ],
      }));
    }),
  );
  await output.show((await Promise.all(rows)).flat(), (containers) => {
    if (quiet) return [...new Set(containers.map(({ unit }) => `${unit}\n`))].join("");
    const cells = containers.map(
      ({ name, machine, status, reason, restarts, image, endpoints }) => [
        name,
        machine === undefined ? "-" : machineName(machine),
        reason === undefined ? status : `${status} (${reason})`,
        `${restarts}`,
        image,
        endpoints.join(", ") || "-",
      ],
    );
    const heading = ["NAME", "MACHINE", "STATUS", "RESTARTS", "IMAGE", "ENDPOINTS"];
    return table(output.legend ? [heading, ...cells] : cells);
  });
}
