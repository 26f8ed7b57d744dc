import type { VNode } from "preact";
import { AuditTable } from "../components/audit-table.js";
import { PageHead } from "../components/basics.js";
import { AllEvents } from "../components/event-table.js";
import { machinesOf, UnitTable } from "../components/unit-table.js";
import { count } from "../format.js";
import { listedUnits, machineName, shownEvents, unitNoun } from "../state/cluster.js";
import { href, route } from "../state/route.js";

export function UnitsPage(): VNode {
  const machine = route.value.query.get("machine");
  const shown = listedUnits.value.filter(
    (unit) => machine === null || machinesOf(unit).includes(machine),
  );
  const noun = unitNoun.value;
  return (
    <>
      <PageHead
        title={machine === null ? `${noun}s` : `${noun}s on ${machineName(machine)}`}
        subtitle={count(shown.length, noun.toLowerCase())}
      >
        {machine !== null && <a href={href("units")}>Show all machines</a>}
      </PageHead>
      <UnitTable
        label={`${noun}s`}
        units={shown}
        filter
        empty={
          <>
            <strong>Nothing runs here yet.</strong> <code>flotilla compose up</code> starts the
            containers of a project.
          </>
        }
      />
    </>
  );
}

export function EventsPage(): VNode {
  return (
    <>
      <PageHead title="Events" subtitle="The latest changes, newest first" />
      <AllEvents events={shownEvents.value} filter />
    </>
  );
}

export function AuditPage(): VNode {
  return (
    <>
      <PageHead
        title="Audit trail"
        subtitle="Changes, commands, exports and refusals, newest first"
      />
      <AuditTable />
    </>
  );
}
