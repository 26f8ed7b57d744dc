import { Activity } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import {
  explained,
  loadAllEvents,
  machineName,
  nameOf,
  type ShownEvent,
  shownEvents,
} from "../state/cluster.js";
import { qualified } from "../state/names.js";
import { href } from "../state/route.js";
import { useQuery } from "../state/use-query.js";
import { Loaded, MachineLink, Moment, ProjectLink, Section, UnitLink } from "./basics.js";
import { Table } from "./table.js";

const RECENT_MAX = 8;

function projectOf(event: ShownEvent): string | undefined {
  return "unit" in event ? nameOf(event.unit).project : undefined;
}

function subjectText(event: ShownEvent): string {
  if ("unit" in event) return qualified(nameOf(event.unit));
  if (event.type === "volume") return `Volume ${explained(event.volume)}`;
  if (event.type === "pool") return `Pool ${event.pool}`;
  return "machine" in event && event.machine ? machineName(event.machine) : "The scheduler";
}

function subjectOf(event: ShownEvent): ComponentChildren {
  if ("unit" in event) return <UnitLink name={event.unit} within={projectOf(event)} />;
  return "machine" in event && event.machine ? (
    <MachineLink id={event.machine} />
  ) : (
    subjectText(event)
  );
}

function phraseOf(event: ShownEvent): string {
  return explained(event.phrase, projectOf(event));
}

export function EventTable(props: {
  readonly events: readonly ShownEvent[];
  readonly filter?: boolean;
}): VNode {
  const textOf = (event: ShownEvent): string => `${subjectText(event)} ${phraseOf(event)}`;
  return (
    <Table
      label="Events"
      rows={props.events}
      keyOf={({ id }) => id}
      isCompact
      emptyIcon={Activity}
      empty="No recent events."
      {...(props.filter && { textOf })}
      columns={{
        Event: (event) => (
          <p>
            {subjectOf(event)} {phraseOf(event)}
          </p>
        ),
        Time: ({ time }) => (
          <span class="muted">
            <Moment time={time} />
          </span>
        ),
        ...(props.events.some(projectOf) && {
          Project: (event: ShownEvent) => <ProjectLink name={projectOf(event)} />,
        }),
      }}
    />
  );
}

/** A selection of events that reaches as far back as the store. */
export function AllEvents(props: Parameters<typeof EventTable>[0]): VNode {
  const query = useQuery((signal) => loadAllEvents(signal).then(() => true), { onChange: false });
  const table = <EventTable {...props} />;
  // An empty list may only be incomplete.
  return props.events.length > 0 ? table : <Loaded query={query}>{() => table}</Loaded>;
}

/** The newest few events, with a link to all. */
export function RecentEvents(): VNode {
  return (
    <Section title="Recent events" aside={<a href={href("events")}>All events</a>}>
      <EventTable events={shownEvents.value.slice(0, RECENT_MAX)} />
    </Section>
  );
}
