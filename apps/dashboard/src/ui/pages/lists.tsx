import type { VNode } from "preact";
import { OtherUnitTable, ProjectTable } from "../components/application-table.js";
import { AuditTable } from "../components/audit-table.js";
import { PageHead, Section } from "../components/basics.js";
import { EventTable } from "../components/event-table.js";
import { searchText } from "../components/table.js";
import { machinesOf, UnitTable } from "../components/unit-table.js";
import { count } from "../format.js";
import { applications, listedUnits, machineName, shownEvents, unitNoun } from "../state/cluster.js";
import { href, route } from "../state/route.js";

export function ProjectsPage(): VNode {
  const projects = applications.value.filter(({ kind }) => kind === "project");
  const others = applications.value.filter(({ kind }) => kind !== "project");
  const found = others.filter(({ name }) => name.toLowerCase().includes(searchText()));
  return (
    <>
      <PageHead
        title="Projects"
        subtitle={count(projects.filter(({ isDown }) => !isDown).length, "project")}
      />
      <ProjectTable applications={projects} filter />
      {others.length > 0 && (
        <Section title="Units outside projects">
          {/* The page has one search box, which filters both tables. */}
          <OtherUnitTable
            applications={projects.length > 0 ? found : others}
            filter={projects.length === 0}
          />
        </Section>
      )}
    </>
  );
}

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
      <EventTable events={shownEvents.value} filter />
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
