import type { VNode } from "preact";
import { ActionButtons } from "../actions/dialog.js";
import { machineActions } from "../actions/machines.js";
import { Badge, MachineLink, PageHead } from "../components/basics.js";
import { DrainNote } from "../components/drain-note.js";
import { ResourceUse } from "../components/history.js";
import { PoolList } from "../components/pool-list.js";
import { Table } from "../components/table.js";
import { machinesOf } from "../components/unit-table.js";
import { UpdateProgress } from "../components/update-progress.js";
import { count } from "../format.js";
import { hasRole, isLimited, listedUnits, unitNoun } from "../state/cluster.js";
import { capacityOf, type Machine, metadataOf, useMachines } from "../state/machines.js";
import { groupBy } from "../state/model.js";

export function MachinesPage(): VNode {
  const machines = useMachines();
  const placed = groupBy(listedUnits.value.flatMap(machinesOf), (id) => id);
  const hasActions = machines.some(({ info }) => info && machineActions(info).length > 0);
  return (
    <>
      <PageHead title="Machines" subtitle={count(machines.length, "machine")} />
      {machines.map((machine) => (
        <DrainNote key={machine.id} machine={machine} />
      ))}
      <Table
        label="Machines"
        rows={machines}
        keyOf={({ id }) => id}
        textOf={(one) =>
          [one.name, one.ip, one.info?.version, one.condition.label, metadataOf(one)].join(" ")
        }
        empty="No machine has registered."
        columns={{
          Name: ({ id }) => <MachineLink id={id} />,
          Status: ({ condition }) => <Badge {...condition} />,
          Address: ({ ip }) => ip,
          ...(!isLimited() && { Role: ({ member }: Machine) => member?.role ?? "–" }),
          Version: ({ info }) => (info ? `${info.version} ${info.architecture ?? ""}` : "–"),
          Capacity: (machine) => capacityOf(machine) || "–",
          [`${unitNoun.value}s`]: ({ id }: Machine) => placed.get(id)?.length ?? 0,
          Metadata: (machine) => metadataOf(machine) || "–",
          ...(hasRole("admin") &&
            hasActions && {
              Actions: ({ info }: Machine) => (
                <div class="buttons">
                  {info && <ActionButtons actions={machineActions(info)} />}
                </div>
              ),
            }),
        }}
      />
      {!isLimited() && <ResourceUse of={{}} />}
      {!isLimited() && <PoolList />}
      {!isLimited() && <UpdateProgress />}
    </>
  );
}
