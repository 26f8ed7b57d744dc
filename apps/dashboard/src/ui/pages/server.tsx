import type { VNode } from "preact";
import { machineActions } from "../actions/machines.js";
import { ActionBar } from "../components/action-bar.js";
import { PageHead, Section } from "../components/basics.js";
import { RecentEvents } from "../components/event-table.js";
import { ResourceUse } from "../components/history.js";
import { MachineTiles } from "../components/machine-meters.js";
import { PoolList } from "../components/pool-list.js";
import { Problems, useDiagnosis } from "../components/problems.js";
import { UpdateProgress } from "../components/update-progress.js";
import { isLimited } from "../state/cluster.js";
import { useMachines } from "../state/machines.js";
import { MachineFacts } from "./machine.js";
import { NotFound } from "./not-found.js";

/** The overview of a single server. */
export function ServerPage(): VNode {
  const diagnosis = useDiagnosis();
  const [server] = useMachines();
  if (server === undefined) return <NotFound what="The server" />;
  const { id, name, condition, info, report } = server;
  return (
    <>
      <PageHead title={name} condition={condition} subtitle="Server">
        {info && <ActionBar actions={machineActions(info)} />}
      </PageHead>
      <div class="tiles">
        <MachineTiles report={report} />
      </div>
      <Problems query={diagnosis} />
      {!isLimited() && <UpdateProgress />}
      <ResourceUse of={{ machine: id }} />
      <Section title="Details">
        <MachineFacts machine={server} />
      </Section>
      {!isLimited() && <PoolList />}
      <RecentEvents />
    </>
  );
}
