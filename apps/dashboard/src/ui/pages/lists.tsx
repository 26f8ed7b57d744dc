import type { VNode } from "preact";
import { ApplicationTable } from "../components/application-table.js";
import { PageHead } from "../components/basics.js";
import { EventTable } from "../components/event-table.js";
import { machinesOf, UnitTable } from "../components/unit-table.js";
import { count } from "../format.js";
import { events, machineName, units } from "../state/cluster.js";
import { groupApplications, isTemplate } from "../state/model.js";
import { href, route } from "../state/route.js";

export function ApplicationsPage(): VNode {
  const applications = groupApplications(units.value ?? []);
  return (
    <>
      <PageHead title="Applications" subtitle={count(applications.length, "application")} />
      <ApplicationTable label="Applications" applications={applications} filter />
    </>
  );
}

export function UnitsPage(): VNode {
  const machine = route.value.query.get("machine");
  const shown = (units.value ?? []).filter(
    (unit) => !isTemplate(unit.name) && (machine === null || machinesOf(unit).includes(machine)),
  );
  return (
    <>
      <PageHead
        title={machine === null ? "Units" : `Units on ${machineName(machine)}`}
        subtitle={count(shown.length, "unit")}
      >
        {machine !== null && <a href={href("units")}>Show all machines</a>}
      </PageHead>
      <UnitTable
        label="Units"
        units={shown}
        filter
        empty={
          <>
            No units. <code>flotilla start FILE</code> or <code>flotilla compose up</code> adds
            some.
          </>
        }
      />
    </>
  );
}

export function EventsPage(): VNode {
  return (
    <>
      <PageHead title="Events" subtitle="The latest changes in the cluster, newest first" />
      <EventTable events={events.value} filter />
    </>
  );
}
