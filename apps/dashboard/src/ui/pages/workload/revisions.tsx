import type { RolloutInfo, RolloutRevision } from "@flotilla/client";
import type { VNode } from "preact";
import { call, ifNotFound } from "../../api/http.js";
import { Badge, Empty, Loaded, Section } from "../../components/basics.js";
import { Diff, UnitFile } from "../../components/unit-file.js";
import { explained, nameOf } from "../../state/cluster.js";
import { type Condition, templateOf } from "../../state/model.js";
import { href } from "../../state/route.js";
import { type Query, useQuery } from "../../state/use-query.js";

export interface Rollout {
  readonly info: RolloutInfo | undefined;
  /** Oldest first. */
  readonly history: readonly RolloutRevision[];
}

const PHASES: Readonly<Record<RolloutInfo["phase"], Condition>> = {
  running: { tone: "busy", label: "in progress" },
  paused: { tone: "busy", label: "waiting for promotion" },
  done: { tone: "good", label: "deployed" },
  failed: { tone: "bad", label: "failed" },
  reverting: { tone: "busy", label: "rolling back" },
  reverted: { tone: "idle", label: "rolled back" },
};

export function useRollout(name: string): Query<Rollout> {
  return useQuery(async (signal) => {
    const input = { parameters: { name }, signal };
    const [info, history = []] = await Promise.all([
      call("GET /flotilla/v1/rollouts/:name", input).catch(ifNotFound),
      call("GET /flotilla/v1/rollouts/:name/history", input).catch(ifNotFound),
    ]);
    return { info, history };
  });
}

/** The state of the latest rollout, unless it succeeded. */
export function RolloutNote({ info }: { readonly info: RolloutInfo }): VNode | null {
  if (info.phase === "done") return null;
  const { tone, label } = PHASES[info.phase];
  const updated = info.units.filter((unit) => unit.updated).length;
  return (
    <p class={`note ${tone}`} role="status">
      <strong>Latest rollout: {label}.</strong>{" "}
      {info.phase !== "reverted" &&
        `${updated} of ${info.units.length} instances have the new version. `}
      {info.reason && `Reason: ${explained(info.reason)}`}
    </p>
  );
}

export function Revisions(props: { readonly name: string; readonly query: Query<Rollout> }): VNode {
  const template = templateOf(props.name);
  return (
    <Loaded query={props.query}>
      {({ history }) => {
        if (history.length > 0) {
          return history
            .map((one, i) => <Revision key={one.revision} revision={one} before={history[i - 1]} />)
            .reverse();
        }
        return template === undefined ? (
          <Empty>
            There are no revisions yet. <code>flotilla deploy</code> adds one.
          </Empty>
        ) : (
          <Empty>
            See the{" "}
            <a href={href("units", template, "revisions")}>revisions of {nameOf(template).text}</a>.
          </Empty>
        );
      }}
    </Loaded>
  );
}

function Revision(props: {
  readonly revision: RolloutRevision;
  readonly before: RolloutRevision | undefined;
}): VNode {
  const { revision, before } = props;
  return (
    <Section title={`Revision ${revision.revision}`} aside={<Badge {...PHASES[revision.phase]} />}>
      {before ? (
        <Diff from={before.content} to={revision.content} />
      ) : (
        <UnitFile content={revision.content} />
      )}
    </Section>
  );
}
