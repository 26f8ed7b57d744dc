import { Boxes } from "lucide";
import type { VNode } from "preact";
import { unitActions } from "../../actions/units.js";
import { Ago, Badge } from "../../components/basics.js";
import { Links, useAddresses } from "../../components/links.js";
import { Shortcuts } from "../../components/shortcuts.js";
import { Table } from "../../components/table.js";
import { machineColumn, machinesOf, UnitCaption } from "../../components/unit-table.js";
import { count } from "../../format.js";
import { deployCommand, explained } from "../../state/cluster.js";
import {
  awaitsTrigger,
  type Condition,
  groupServices,
  type Service,
  type Unit,
} from "../../state/model.js";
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
      isCompact
      emptyIcon={Boxes}
      empty={
        <>
          <strong>No service is deployed.</strong> <code>{deployCommand(props.project)}</code> in
          the project's directory deploys them.
        </>
      }
      columns={{
        Service: Name,
        Status: (service) => <Badge {...conditionOf(service, props.members)} />,
        Links: ({ units, main }) => <Links addresses={addresses} units={[main, ...units]} />,
        ...machineColumn(({ units }: Service) => units.flatMap(machinesOf)),
        Changed: LastChange,
        Shortcuts: ({ name, main, units }) => (
          <Shortcuts
            subject={name}
            path={["units", main.name]}
            units={units}
            actions={unitActions(main.name, main, units)}
          />
        ),
      }}
    />
  );
}

function Name({ name, main, units }: Service): VNode {
  const detail = units.find(({ condition }) => condition.detail)?.condition.detail;
  return (
    <>
      <a class="name" href={href("units", main.name)}>
        {name}
      </a>
      <UnitCaption unit={main} />
      {detail && <div class="detail small">{explained(detail, main.compose?.project)}</div>}
    </>
  );
}

/** A single container has its own status, such as "healthy". Several are counted. */
function conditionOf({ main, units, condition }: Service, members: readonly Unit[]): Condition {
  if (awaitsTrigger(main, members)) return { tone: "idle", label: "on demand" };
  const [only, ...others] = units;
  const isSingle = only !== undefined && others.length === 0 && !only.name.endsWith(".timer");
  return isSingle ? only.condition : condition;
}

function LastChange({ units }: Service): VNode {
  const states = units.flatMap((unit) => unit.states);
  const restarts = states.reduce((sum, state) => sum + state.restarts, 0);
  const latest = Math.max(0, ...states.map(({ changedAt }) => changedAt));
  return (
    <div class="muted">
      <Ago time={latest || undefined} />
      {restarts > 0 && <div class="small">{count(restarts, "restart")}</div>}
    </div>
  );
}
