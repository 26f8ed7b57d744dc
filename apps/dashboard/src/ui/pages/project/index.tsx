import { unitPrefix } from "@flotilla/internal/compose";
import type { VNode } from "preact";
import { updateAction } from "../../actions/image-updates.js";
import { wholeProjectActions } from "../../actions/units.js";
import { ActionBar } from "../../components/action-bar.js";
import { AuditTable } from "../../components/audit-table.js";
import { PageHead, Section } from "../../components/basics.js";
import { AllEvents } from "../../components/event-table.js";
import { Fault } from "../../components/fault.js";
import { ResourceUse } from "../../components/history.js";
import { LastUpdateCard } from "../../components/last-update.js";
import { Logs } from "../../components/logs.js";
import { Tabs } from "../../components/tabs.js";
import { ShellTab } from "../../shell/shell-tab.js";
import { isFolder, nameOf, projects, shownEvents, units } from "../../state/cluster.js";
import { isListed, isTemplate, summarizeProject } from "../../state/model.js";
import { href } from "../../state/route.js";
import { NotFound } from "../not-found.js";
import { AutoscaleNote } from "../workload/autoscale.js";
import { CurrentDeployment, Deployments, useDeployments } from "./deployments.js";
import { ProjectFiles } from "./files.js";
import { GitCard, useGitFollow } from "./git.js";
import { ProjectRevisions } from "./revisions.js";
import { ServiceTable } from "./services.js";

const FAULTS_MAX = 3;

/** The page of a Compose project or a folder of units. */
export function ProjectPage({ name }: { readonly name: string }): VNode {
  const members = (units.value ?? []).filter(({ compose }) => compose?.project === name);
  const record = projects.value.find((project) => project.name === name);
  const deployments = useDeployments(name);
  const git = useGitFollow(name);
  if (members.length === 0 && record === undefined && !git.data)
    return <NotFound what={`The project ${name}`} />;
  const containers = members.filter(isListed);
  const faulty = containers.filter(({ condition }) => condition.fault !== undefined);
  // Causes come before the containers that wait for them.
  faulty.sort((a, b) => Number("blockedBy" in a) - Number("blockedBy" in b));
  const events = shownEvents.value.filter(
    (event) => "unit" in event && nameOf(event.unit).project === name,
  );
  const templates = members.map((unit) => unit.name).filter(isTemplate);
  // After `compose down`, only the record leads to the logs that are kept.
  const isDown = members.length === 0 && !isFolder(name);
  const declared = (isDown ? (record?.services ?? []) : []).map(
    (service) => `${unitPrefix(name)}${service}@.service`,
  );
  const kind = isFolder(name) ? "Folder of units" : "Compose project";
  const hasImages = containers.some(({ image }) => image !== undefined);
  // The page of a folder's unit has its file.
  const hasFiles = !isFolder(name) || record?.source !== undefined;
  return (
    <>
      <PageHead
        title={name}
        parent={{ label: "Projects", href: href("projects") }}
        condition={summarizeProject(members)}
        subtitle={`${kind}${record?.revision ? ` · revision ${record.revision}` : ""}`}
      >
        <ActionBar
          actions={[
            ...(hasImages ? [updateAction(name)] : []),
            ...wholeProjectActions(name, containers),
          ]}
        />
      </PageHead>
      <AutoscaleNote templates={templates} />
      <Tabs
        tabs={{
          Summary: (
            <>
              {git.data && <GitCard followed={git.data} />}
              <LastUpdateCard project={name} />
              {faulty.slice(0, FAULTS_MAX).map((unit) => (
                <Fault key={unit.name} unit={unit} />
              ))}
              <CurrentDeployment query={deployments} />
              {/* An empty table advises an `up`, which would pause following. */}
              {(members.length > 0 || !git.data) && (
                <Section title="Services">
                  <ServiceTable project={name} members={members} />
                </Section>
              )}
              <ResourceUse of={{ project: name }} live={containers} />
            </>
          ),
          Logs: <Logs name={name} units={containers} templates={[...templates, ...declared]} />,
          Shell: <ShellTab units={containers} />,
          ...(hasFiles && { Files: <ProjectFiles project={name} /> }),
          Deployments: <Deployments project={name} query={deployments} />,
          Revisions: <ProjectRevisions project={name} />,
          Events: <AllEvents events={events} filter />,
          Audit: <AuditTable project={name} />,
        }}
      />
    </>
  );
}
