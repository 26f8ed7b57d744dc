import type { DeploymentFailure, DeploymentInfo, ServiceProgress } from "@flotilla/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { cancelAction } from "../../actions/deployments.js";
import { ActionButtons } from "../../actions/dialog.js";
import { call, ifNotFound } from "../../api/http.js";
import { Ago, Badge, Empty, Loaded } from "../../components/basics.js";
import { authorText, count } from "../../format.js";
import {
  deployCommand,
  explained,
  hintText,
  isSingleServer,
  nameOf,
  unitsByName,
} from "../../state/cluster.js";
import { type Condition, TONES } from "../../state/model.js";
import { href } from "../../state/route.js";
import { type Query, useQuery } from "../../state/use-query.js";

const CONTAINERS_MAX = 24;

const PHASES: Readonly<Record<DeploymentInfo["phase"], Condition>> = {
  preparing: { tone: "busy", label: "building and uploading" },
  running: { tone: "busy", label: "in progress" },
  done: { tone: "good", label: "done" },
  failed: { tone: "bad", label: "failed" },
  cancelled: { tone: "idle", label: "cancelled" },
};

const INCOMPLETE: Condition = { tone: "bad", label: "incomplete" };

const STATES: Readonly<Record<ServiceProgress["state"], Condition>> = {
  waiting: { tone: "idle", label: "waiting" },
  applying: { tone: "busy", label: "in progress" },
  reverting: { tone: "busy", label: "rolling back" },
  done: { tone: "good", label: "done" },
  failed: { tone: "bad", label: "failed" },
  reverted: { tone: "bad", label: "rolled back" },
  skipped: { tone: "idle", label: "skipped" },
};

function isActive({ phase }: DeploymentInfo): boolean {
  return phase === "preparing" || phase === "running";
}

/** A project's last deployments, newest first. An active one has its containers. */
export function useDeployments(name: string): Query<DeploymentInfo[]> {
  const [isFollowing, setFollowing] = useState(false);
  return useQuery(
    async (signal) => {
      const input = { parameters: { name }, signal };
      const all = await call("GET /flotilla/v1/deployments/:name", input).catch(ifNotFound);
      const [newest, ...earlier] = all?.reverse() ?? [];
      if (newest === undefined) return [];
      const parameters = { name, id: newest.id };
      const current = isActive(newest)
        ? await call("GET /flotilla/v1/deployments/:name/:id", { parameters, signal })
        : newest;
      setFollowing(isActive(current));
      return [current, ...earlier];
    },
    { intervalMs: isFollowing ? 1_000 : 5_000 },
  );
}

/** The newest deployment, unless it has succeeded. */
export function CurrentDeployment(props: {
  readonly query: Query<DeploymentInfo[]>;
}): VNode | null {
  const [newest] = props.query.data ?? [];
  if (newest === undefined || (newest.phase === "done" && !newest.undone?.length)) return null;
  return <Deployment info={newest} />;
}

export function Deployments(props: {
  readonly project: string;
  readonly query: Query<DeploymentInfo[]>;
}): VNode {
  const { project, query } = props;
  return (
    <Loaded query={query}>
      {(all) =>
        all.length === 0 ? (
          <Empty>
            There are no deployments yet. <code>{deployCommand(project)}</code> starts one.
          </Empty>
        ) : (
          all.map((info) => <Deployment key={info.id} info={info} />)
        )
      }
    </Loaded>
  );
}

function Deployment({ info }: { readonly info: DeploymentInfo }): VNode {
  const { project, action, author, at, phase, services, failure, warnings, revision } = info;
  const { undone = [] } = info;
  const condition = undone.length > 0 ? INCOMPLETE : PHASES[phase];
  const changed = services.filter((one) => one.action !== "none" || one.state !== "done");
  const done = changed.filter(({ state }) => state === "done").length;
  const command = info.updates ? "update" : action;
  const title = info.restores ? `rollback to revision ${info.restores}` : command;
  return (
    <article class={`card deployment ${condition.tone}`} aria-label={`Deployment: ${title}`}>
      <div class="section-head">
        <div>
          <div class="title">
            <h2>Deployment: {title}</h2>
            <Badge {...condition} />
          </div>
          <p class="muted">
            Started <Ago time={at} /> by {authorText(author)}
            {changed.length > 0 && ` · ${done} of ${count(changed.length, "service")} done`}
            {revision && phase === "done" && (
              <>
                {" · "}
                <a href={`${href("projects", project, "revisions")}?to=${revision}`}>
                  revision {revision}
                </a>
              </>
            )}
          </p>
        </div>
        {isActive(info) && <ActionButtons actions={[cancelAction(info)]} />}
      </div>
      {(changed.length > 0 || info.data) && (
        <ol class="steps" aria-label="Steps">
          {info.data && (
            <li class={STATES[info.data].tone}>
              <div class="title">
                {dataStep(info)} <Badge {...STATES[info.data]} />
              </div>
            </li>
          )}
          {changed.map((step) => (
            <Step key={step.service} step={step} info={info} />
          ))}
        </ol>
      )}
      {failure && !services.some((one) => one.failure) && <Failure {...{ failure, project }} />}
      {undone.map((each) => (
        <Failure key={each.name} failure={each} project={project} />
      ))}
      {warnings.map((warning) => (
        <p key={warning} class="note busy">
          {explained(warning, project)}
        </p>
      ))}
    </article>
  );
}

function dataStep({ action, checkpointOf }: DeploymentInfo): string {
  if (action === "rollback") return "Restore the data";
  return checkpointOf === undefined ? "Copy the data" : "Take a checkpoint of the data";
}

function Step({ step, info }: { readonly step: ServiceProgress; readonly info: DeploymentInfo }) {
  const { service, action, state, failure } = step;
  const { project } = info;
  const isMoving = state === "applying" || state === "reverting";
  const containers = info.containers.filter((one) => isMoving && one.service === service);
  return (
    <li class={STATES[state].tone}>
      <div class="title">
        <span>
          <span class="verb">{action === "none" ? "wait for" : action}</span>{" "}
          <strong>{service}</strong>
        </span>
        <Badge {...STATES[state]} />
      </div>
      {containers.slice(0, CONTAINERS_MAX).map((one) => (
        <p key={`${one.unit} ${one.machine}`} class="muted">
          <a href={href("units", one.unit)}>{nameOf(one.unit).text}</a>{" "}
          <span class={`status ${TONES[one.status]}`}>{one.status}</span>
          {one.machineName && !isSingleServer.value && ` on ${one.machineName}`}
          {one.restarts > 0 && `, ${count(one.restarts, "restart")}`}
          {one.detail && `: ${explained(one.detail, project)}`}
        </p>
      ))}
      {failure && <Failure {...{ failure, project }} />}
    </li>
  );
}

function Failure(props: { readonly failure: DeploymentFailure; readonly project: string }): VNode {
  const { message, details = [], hint, unit } = props.failure;
  return (
    <div class="note bad">
      {[message, ...details].map((text) => (
        <p key={text}>{explained(text, props.project)}</p>
      ))}
      {hint && <p class="muted">Hint: {hintText(hint)}</p>}
      {unit && unitsByName.value.has(unit) && (
        <p>
          <a href={href("units", unit, "logs")}>Logs of {nameOf(unit).text}</a>
        </p>
      )}
    </div>
  );
}
