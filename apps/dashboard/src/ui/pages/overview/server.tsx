import type { Diagnosis } from "@flotilla/client";
import type { VNode } from "preact";
import { OtherUnitTable, ProjectTable } from "../../components/application-table.js";
import { PageHead, Section } from "../../components/basics.js";
import { EventTable } from "../../components/event-table.js";
import { count } from "../../format.js";
import { applications, shownEvents } from "../../state/cluster.js";
import { useMachines } from "../../state/machines.js";
import type { Condition } from "../../state/model.js";
import { href } from "../../state/route.js";
import { MachineCard } from "./machine-card.js";
import { Problems, useDiagnosis } from "./problems.js";

const PROJECTS_MAX = 24;
const ROWS_MAX = 8;

/** The first page of a single server: its projects, and then its problems and its load. */
export function ServerOverview(): VNode {
  const diagnosis = useDiagnosis();
  const [server] = useMachines();
  const projects = applications.value.filter(({ kind }) => kind === "project");
  const others = applications.value.filter(({ kind }) => kind !== "project");
  const condition = diagnosis.data && conditionOf(diagnosis.data);
  return (
    <>
      <PageHead title={server?.name ?? "Overview"} {...(condition && { condition })} />
      {(projects.length > 0 || others.length === 0) && (
        <Section title="Projects" aside={<a href={href("projects")}>All projects</a>}>
          <ProjectTable applications={projects} rowsMax={PROJECTS_MAX} />
        </Section>
      )}
      <Problems query={diagnosis} />
      {others.length > 0 && (
        <Section title="Units outside projects" aside={<a href={href("units")}>All units</a>}>
          <OtherUnitTable applications={others.slice(0, ROWS_MAX)} />
        </Section>
      )}
      <Section title="Server">{server && <MachineCard machine={server} />}</Section>
      <Section title="Recent events" aside={<a href={href("events")}>All events</a>}>
        <EventTable events={shownEvents.value.slice(0, ROWS_MAX)} />
      </Section>
    </>
  );
}

/** The problems may be far below the projects, so the title counts them. */
function conditionOf({ findings }: Diagnosis): Condition {
  const errors = findings.filter(({ severity }) => severity === "error").length;
  if (errors > 0) return { tone: "bad", label: count(errors, "error") };
  if (findings.length > 0) return { tone: "busy", label: count(findings.length, "warning") };
  return { tone: "good", label: "no problems" };
}
