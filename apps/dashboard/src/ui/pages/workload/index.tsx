import type { ComponentChildren, VNode } from "preact";
import { ActionButtons } from "../../actions/dialog.js";
import { rolloutActions } from "../../actions/rollouts.js";
import { contentOf, lifecycleActions, scaleAction } from "../../actions/units.js";
import { ApplicationTable } from "../../components/application-table.js";
import { Loaded, PageHead, Section, UnitLink } from "../../components/basics.js";
import { EventTable } from "../../components/event-table.js";
import { Logs } from "../../components/logs.js";
import { UnitFile } from "../../components/unit-file.js";
import { UnitTable } from "../../components/unit-table.js";
import { Usage } from "../../components/usage.js";
import { events, units, unitsByName } from "../../state/cluster.js";
import {
  groupApplications,
  isTemplate,
  shortName,
  summarize,
  templateOf,
  type Unit,
} from "../../state/model.js";
import { href, route } from "../../state/route.js";
import { useQuery } from "../../state/use-query.js";
import { NotFound } from "../not-found.js";
import { AutoscaleNote } from "./autoscale.js";
import { Endpoints } from "./endpoints.js";
import { Placement } from "./placement.js";
import { Revisions, RolloutNote, useRollout } from "./revisions.js";
import { Status } from "./status.js";

/** The page of a Compose project. */
export function ProjectPage({ name }: { readonly name: string }): VNode {
  const members = (units.value ?? []).filter(({ compose }) => compose?.project === name);
  if (members.length === 0) return <NotFound what={`The application ${name}`} />;
  const instances = members.filter((unit) => !isTemplate(unit.name));
  return (
    <>
      <PageHead title={name} condition={summarize(instances)} subtitle="Compose project">
        <ActionButtons actions={lifecycleActions(name, instances)} />
      </PageHead>
      <AutoscaleNote templates={members.map((unit) => unit.name).filter(isTemplate)} />
      <Tabs
        tabs={{
          Summary: (
            <>
              <Section title="Services">
                <ApplicationTable
                  label="Services"
                  applications={groupApplications(members, false)}
                />
              </Section>
              <Instances instances={instances} />
            </>
          ),
          Logs: <Logs units={instances} />,
          Events: <Events about={members.map((unit) => unit.name)} />,
        }}
      />
    </>
  );
}

/** The page of a template with its instances, or of one unit. */
export function UnitPage({ name }: { readonly name: string }): VNode {
  const own = unitsByName.value.get(name);
  const isGroup = isTemplate(name);
  const instances = (units.value ?? []).filter(
    (unit) => (isGroup ? unit.template : unit.name) === name,
  );
  const rollout = useRollout(name);
  const example = own ?? instances[0];
  if (example === undefined) return <NotFound what={`The unit ${name}`} />;
  const actions = [
    ...(isGroup ? [scaleAction(name, instances)] : []),
    ...(rollout.data?.info ? rolloutActions(rollout.data.info, rollout.data.history) : []),
    ...lifecycleActions(shortName(name), instances),
  ];
  return (
    <>
      <PageHead
        title={shortName(name)}
        condition={isGroup ? summarize(instances) : example.condition}
        subtitle={<Subtitle name={name} unit={example} />}
      >
        <ActionButtons actions={actions} />
      </PageHead>
      {rollout.data?.info && <RolloutNote info={rollout.data.info} />}
      {isGroup && <AutoscaleNote templates={[name]} />}
      <Tabs
        tabs={{
          Summary: isGroup ? (
            <Instances instances={instances} />
          ) : (
            <>
              <Status unit={example} />
              <Endpoints units={instances} />
              <Usage units={instances} />
              <Placement name={name} />
            </>
          ),
          Logs: <Logs units={instances} />,
          File: <File name={name} instances={instances} />,
          Revisions: <Revisions name={name} query={rollout} />,
          Events: <Events about={[name]} />,
        }}
      />
    </>
  );
}

function Subtitle({ name, unit }: { readonly name: string; readonly unit: Unit }): VNode {
  const template = templateOf(name);
  const project = unit.compose?.project;
  return (
    <>
      {unit.description || name}
      {template && (
        <>
          {" · instance of "}
          <UnitLink name={template} />
        </>
      )}
      {project && (
        <>
          {" · part of "}
          <a href={href("applications", project)}>{project}</a>
        </>
      )}
    </>
  );
}

function Tabs({ tabs }: { readonly tabs: Readonly<Record<string, ComponentChildren>> }): VNode {
  const [list = "", name = "", wanted] = route.value.path;
  const labels = Object.keys(tabs);
  const current = labels.find((label) => label.toLowerCase() === wanted) ?? "Summary";
  return (
    <>
      <nav class="tabs" aria-label="Views">
        {labels.map((label) => (
          <a
            key={label}
            href={href(list, name, label.toLowerCase())}
            aria-current={label === current ? "page" : undefined}
          >
            {label}
          </a>
        ))}
      </nav>
      <div key={current} class="stack">
        {tabs[current]}
      </div>
    </>
  );
}

function Instances({ instances }: { readonly instances: readonly Unit[] }): VNode {
  return (
    <>
      <Section title="Instances">
        <UnitTable label="Instances" units={instances} empty="There are no instances." />
      </Section>
      <Endpoints units={instances} />
      <Usage units={instances} />
    </>
  );
}

function File(props: { readonly name: string; readonly instances: readonly Unit[] }): VNode {
  const query = useQuery(() => contentOf(props.name, props.instances));
  return <Loaded query={query}>{(content) => <UnitFile content={content} />}</Loaded>;
}

/** The events of some units and of their instances. */
function Events({ about }: { readonly about: readonly string[] }): VNode {
  const names = new Set<string | undefined>(about);
  const own = events.value.filter(
    (event) => "unit" in event && (names.has(event.unit) || names.has(templateOf(event.unit))),
  );
  return <EventTable events={own} filter />;
}
