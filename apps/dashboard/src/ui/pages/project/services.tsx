import type { VNode } from "preact";
import { Badge, ImageName } from "../../components/basics.js";
import { Links, useAddresses } from "../../components/links.js";
import { Table } from "../../components/table.js";
import { machineColumn, machinesOf } from "../../components/unit-table.js";
import { deployCommand } from "../../state/cluster.js";
import { groupServices, type Service, type Unit } from "../../state/model.js";
import { href } from "../../state/route.js";

/** The services of a project. `members` are all its units. */
export function ServiceTable(props: {
  readonly project: string;
  readonly members: readonly Unit[];
}): VNode {
  const addresses = useAddresses().data;
  return (
    <Table
      label="Services"
      rows={groupServices(props.members)}
      keyOf={({ name }) => name}
      empty={
        <>
          No service is deployed. <code>{deployCommand(props.project)}</code> in the project's
          directory deploys them.
        </>
      }
      columns={{
        Service: ({ name, main }) => <a href={href("units", main.name)}>{name}</a>,
        Status: ({ condition }) => <Badge {...condition} />,
        Image: ({ main }) => <ImageName name={main.image} />,
        Links: ({ units, main }) => <Links addresses={addresses} units={[main, ...units]} />,
        ...machineColumn(({ units }: Service) => units.flatMap(machinesOf)),
      }}
    />
  );
}
