import { composeServiceOf } from "@flotilla/client/internal/status";
import type { VNode } from "preact";
import { rolloutActions } from "../../actions/rollouts.js";
import { contentOf, scaleAction, unitActions } from "../../actions/units.js";
import { ActionBar } from "../../components/action-bar.js";
import {
  ImageName,
  Loaded,
  PageHead,
  ProjectLink,
  Section,
  UnitLink,
} from "../../components/basics.js";
import { AllEvents } from "../../components/event-table.js";
import { Fault } from "../../components/fault.js";
import { ResourceUse } from "../../components/history.js";
import { Logs } from "../../components/logs.js";
import { Tabs } from "../../components/tabs.js";
import { UnitFile } from "../../components/unit-file.js";
import { UnitTable } from "../../components/unit-table.js";
import { ShellTab } from "../../shell/shell-tab.js";
import {
  isSingleServer,
  nameOf,
  shownEvents,
  standsForService,
  unitNoun,
  units,
  unitsByName,
} from "../../state/cluster.js";
import { isTemplate, summarize, templateOf, type Unit } from "../../state/model.js";
import { href } from "../../state/route.js";
import { useQuery } from "../../state/use-query.js";
import { NotFound } from "../not-found.js";
import { FileCard, ProjectFiles } from "../project/files.js";
import { ProjectRevisions } from "../project/revisions.js";
import { AutoscaleNote } from "./autoscale.js";
import { Endpoints } from "./endpoints.js";
import { Placement } from "./placement.js";
import { Revisions, RolloutNote, useRollout } from "./revisions.js";
import { Runs } from "./runs.js";
import { Status } from "./status.js";

/** The page of a Compose service or container, of a template with its instances, or of one unit. */
export function UnitPage({ name }: { readonly name: string }): VNode {
  const own = unitsByName.value.get(name);
  const isGroup = isTemplate(name);
  const instances = (units.value ?? []).filter(
    (unit) => (isGroup ? unit.template : unit.name) === name,
  );
  const rollout = useRollout(name);
  const example = own ?? instances[0];
  if (example === undefined) return <NotFound what={nameOf(name).text} />;
  const { compose } = example;
  const isOfComposeFile = composeServiceOf(example) !== undefined;
  const isService = compose && isOfComposeFile && standsForService(name, compose.service);
  const of = isService
    ? { project: compose.project, service: compose.service }
    : { unit: name, ...(compose && isOfComposeFile && { project: compose.project }) };
  const use = <ResourceUse of={of} live={instances} />;
  const runs = <Runs name={name} />;
  const file = <File name={name} instances={instances} />;
  const faulty = instances.find(({ condition }) => condition.fault !== undefined);
  const actions = [
    ...(isGroup ? [scaleAction(name, instances)] : []),
    ...(rollout.data?.info ? rolloutActions(rollout.data.info, rollout.data.history) : []),
    ...unitActions(name, example, instances),
  ];
  return (
    <>
      <PageHead
        title={nameOf(name).text}
        parent={
          compose
            ? { label: compose.project, href: href("projects", compose.project) }
            : { label: `${unitNoun.value}s`, href: href("units") }
        }
        condition={isGroup ? summarize(instances) : example.condition}
        subtitle={<Subtitle name={name} unit={example} />}
      >
        <ActionBar actions={actions} />
      </PageHead>
      {rollout.data?.info && <RolloutNote info={rollout.data.info} />}
      {isGroup && <AutoscaleNote templates={[name]} />}
      <Tabs
        tabs={{
          Summary: isGroup ? (
            <>
              {faulty && <Fault unit={faulty} />}
              <Instances instances={instances} project={compose?.project} />
              {runs}
              {use}
            </>
          ) : (
            <>
              <Status unit={example} />
              {runs}
              <Endpoints units={instances} />
              {use}
              {!isSingleServer.value && <Placement name={name} />}
            </>
          ),
          Logs: (
            <Logs name={nameOf(name).text} units={instances} templates={isGroup ? [name] : []} />
          ),
          Shell: <ShellTab units={instances} />,
          Revisions:
            compose && isOfComposeFile ? (
              <ProjectRevisions {...compose} />
            ) : (
              <Revisions name={name} query={rollout} />
            ),
          Events: <Events about={[name]} />,
          File:
            compose && isOfComposeFile ? (
              <>
                <ProjectFiles project={compose.project} />
                <FileCard title="The file that Flotilla has generated" isOpen={false}>
                  {file}
                </FileCard>
              </>
            ) : (
              file
            ),
        }}
      />
    </>
  );
}

function Subtitle({ name, unit }: { readonly name: string; readonly unit: Unit }): VNode {
  const template = templateOf(name);
  const compose = composeServiceOf(unit);
  if (compose === undefined) {
    return (
      <>
        {unit.description || nameOf(name).text}
        {template && (
          <>
            {" "}
            · instance of <UnitLink name={template} />
          </>
        )}
        {unit.folder && (
          <>
            {" "}
            · in the folder <ProjectLink name={unit.folder} />
          </>
        )}
      </>
    );
  }
  const { project, service } = compose;
  const isService = standsForService(name, service);
  return (
    <>
      {isService ? "Service" : `${nameOf(name).isContainer ? "Container" : "Part"} of the service `}
      {!isService && (template ? <UnitLink name={template} within={project} /> : service)}
      {" of the project "}
      <ProjectLink name={project} />
      {unit.image && (
        <>
          {" "}
          · <ImageName name={unit.image} />
        </>
      )}
    </>
  );
}

function Instances(props: {
  readonly instances: readonly Unit[];
  readonly project: string | undefined;
}): VNode {
  const { instances, project } = props;
  const title = project === undefined ? "Instances" : "Containers";
  return (
    <>
      <Section title={title}>
        <UnitTable
          label={title}
          units={instances}
          within={project}
          empty={`There are no ${title.toLowerCase()}.`}
        />
      </Section>
      <Endpoints units={instances} />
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
  const own = shownEvents.value.filter(
    (event) => "unit" in event && (names.has(event.unit) || names.has(templateOf(event.unit))),
  );
  return <AllEvents events={own} filter />;
}
