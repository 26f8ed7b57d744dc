import type { Finding } from "@flotilla/client";
import { CircleArrowUp } from "lucide";
import type { VNode } from "preact";
import { Badge, PageHead, Section, Tile } from "../components/basics.js";
import { Icon } from "../components/icon.js";
import { MachineTiles } from "../components/machine-meters.js";
import { isError, Problems, problemCount, useDiagnosis } from "../components/problems.js";
import { OtherUnitTable, ProjectTable } from "../components/project-table.js";
import { searchText } from "../components/table.js";
import { count } from "../format.js";
import { applications, hasRole, isSingleServer, nameOf } from "../state/cluster.js";
import { useMachines } from "../state/machines.js";
import type { Application } from "../state/model.js";
import { href } from "../state/route.js";

/** All projects, and the problems. It is the first page of a single server. */
export function ProjectsPage(): VNode {
  const diagnosis = useDiagnosis();
  const projects = applications.value.filter(({ kind }) => kind === "project");
  const deployed = projects.filter(({ isDeployed }) => isDeployed);
  const others = applications.value.filter(({ kind }) => kind !== "project");
  const found = others.filter(({ name }) => name.toLowerCase().includes(searchText()));
  const counted = diagnosis.data && problemCount(diagnosis.data);
  const isUrgent = diagnosis.data?.findings.some(isErrorOutsideProjects) ?? false;
  const status = counted && (
    <a href={href("alerts")}>
      <Badge {...counted} />
    </a>
  );
  return (
    <>
      <PageHead title="Projects" status={status}>
        {hasRole("deploy") && deployed.length > 0 && (
          <a class="button primary wide-only" href={href("updates")}>
            <Icon of={CircleArrowUp} />
            Check for updates
          </a>
        )}
      </PageHead>
      {isSingleServer.value && deployed.length > 0 && <ServerTiles projects={deployed} />}
      {isUrgent && <Problems query={diagnosis} />}
      <div class="list">
        <ProjectTable applications={projects} filter />
      </div>
      {others.length > 0 && (
        <Section title="Units outside projects">
          {/* The page has one search box, which filters both tables. */}
          <OtherUnitTable
            applications={deployed.length > 0 ? found : others}
            filter={deployed.length === 0}
          />
        </Section>
      )}
      {!isUrgent && <Problems query={diagnosis} />}
    </>
  );
}

/** No row of the list shows such an error, so it must not be hidden below the list. */
function isErrorOutsideProjects(finding: Finding): boolean {
  return isError(finding) && nameOf(finding.where).project === undefined;
}

function ServerTiles({ projects }: { readonly projects: readonly Application[] }): VNode {
  const [server] = useMachines();
  const running = projects.filter(({ condition }) => condition.tone === "good").length;
  return (
    <div class="tiles wide-only">
      <Tile
        label="Running"
        value={String(running)}
        note={`of ${count(projects.length, "project")}`}
        fraction={running / projects.length}
        isFullGood
      />
      <MachineTiles report={server?.report} />
    </div>
  );
}
