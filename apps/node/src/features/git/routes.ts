import { acceptOptions, managerWithout, unaccepted } from "@flotilla/client/internal";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Call, type CallOf, type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { withChange } from "../../state/writes/settings.js";
import { nameOf, type Projects } from "../projects/index.js";
import { type Follows, refuseUnknown } from "./follows.js";
import type { FollowRecord } from "./records.js";
import { PostAcceptSchema, PutFollowSchema } from "./requests.js";
import { newSettings, withRequest } from "./settings.js";
import { describeFollow, pauseFor, stateOf } from "./state.js";
import type { Vault } from "./vault.js";

/** The parts of the daemon that the routes use. */
export interface RouteParts extends Pick<Projects, "writer"> {
  readonly view: ClusterView;
  readonly follows: Follows;
  readonly vault: Vault;
}

/** Workers do not follow these records. */
const ON_MANAGERS = { manager: true };

/** Adds the routes of followed projects. */
export function gitRoutes(router: Router, parts: RouteParts): void {
  const { view, follows } = parts;

  /** Changes the record of a project that follows a branch, and responds with the result. */
  async function change(
    call: CallOf<"GET /flotilla/v1/git/:name">,
    next: (record: FollowRecord, project: string) => FollowRecord,
  ): Promise<void> {
    const project = nameOf(call);
    await view.refresh();
    const record = await follows.update(project, (present) => ({
      record: next(present ?? refuseUnknown(project), project),
    }));
    sendJson(call.response, 200, describeFollow(project, record));
  }

  router
    .on(
      "GET /flotilla/v1/git",
      async ({ response }) => {
        await view.refresh();
        const projects = [...view.records.gitFollow.keys()].sort();
        const all = projects.map((project) => describeFollow(project, follows.find(project)!));
        sendJson(response, 200, all);
      },
      ON_MANAGERS,
    )
    .on(
      "GET /flotilla/v1/git/:name",
      async (call) => {
        const project = nameOf(call);
        await view.refresh();
        const record = follows.find(project) ?? refuseUnknown(project);
        sendJson(call.response, 200, describeFollow(project, record));
      },
      ON_MANAGERS,
    )
    .on("PUT /flotilla/v1/git/:name", async (call) => {
      sendJson(call.response, 200, describeFollow(nameOf(call), await follow(call, parts)));
    })
    .on("DELETE /flotilla/v1/git/:name", async (call) => {
      const project = nameOf(call);
      await view.refresh();
      if (view.lookup("gitFollow", project).type === "absent") refuseUnknown(project);
      await follows.remove(project);
      call.response.writeHead(204).end();
    })
    .on("POST /flotilla/v1/git/:name/pause", (call) =>
      change(call, (record, project) => {
        const paused = pauseFor(project, "user", `${call.caller.name} has asked for that`);
        return { ...restarted(record), paused };
      }),
    )
    .on("POST /flotilla/v1/git/:name/resume", (call) =>
      change(call, (record) => {
        refuseLimited(call, record);
        if (record.paused === undefined) return record;
        return withChange(restarted(record), { paused: null, stopped: null, since: view.revision });
      }),
    )
    .on("POST /flotilla/v1/git/:name/check", (call) =>
      change(call, (record, project) => {
        if (record.paused !== undefined) {
          const { message, hint = "" } = record.paused;
          throw new NodeError("project-conflict", `cannot check ${project}: ${message}`, { hint });
        }
        const outcome = record.outcome?.state === "current" ? record.outcome : null;
        return withChange(record, { asked: record.asked + 1, outcome });
      }),
    )
    .on("POST /flotilla/v1/git/:name/accept", async (call) => {
      const { commit, accept } = checked(PostAcceptSchema, await readJson(call.request));
      await change(call, (record, project) => {
        refuseLimited(call, record);
        return withAcceptance(project, record, commit, accept);
      });
    });
}

/** Makes a project follow a branch, or changes its settings. */
async function follow(call: Call<unknown>, parts: RouteParts): Promise<FollowRecord> {
  const { view, follows, vault, writer } = parts;
  const { caller } = call;
  const project = nameOf(call);
  const request = checked(PutFollowSchema, await readJson(call.request));
  await view.refresh();
  const machines = [...view.machines.values()].map(({ value }) => value);
  const outdated = managerWithout(machines, "git");
  if (outdated !== undefined) {
    const message = `cannot follow a repository: ${outdated.name} runs an earlier release`;
    throw new NodeError("update-conflict", message, { hint: "update all managers first" });
  }

  return follows.update(project, async (known) => {
    if ([known?.access, request.access].includes("cluster") && caller.role !== "admin") {
      const message = `only an admin may set how project ${project} follows with access to the cluster`;
      throw new NodeError("not-allowed", message);
    }
    const present = known
      ? {
          record: known,
          credentials: (await vault.read(project, "credentials")) ?? { variables: {} },
        }
      : newSettings(request.url ?? refuseUnknown(project), view.revision);
    const { record, credentials } = withRequest(project, present, request);
    await writer.create([project]);

    const also = [await vault.putOp(project, "credentials", credentials)];
    // The first commit of another repository or directory is checked as the very first one is.
    const isOther = record.url !== known?.url || record.directory !== known.directory;
    if (isOther) also.push(vault.deleteOp(project, "files"));
    return { record: restarted(record), also };
  });
}

/** Returns a record that ends the work in progress, and has the newest commit tried afresh. */
function restarted(record: FollowRecord): FollowRecord {
  const counts = { generation: record.generation + 1, asked: record.asked + 1 };
  return withChange(record, { ...counts, running: null, outcome: null, accepted: null });
}

/** Returns a record in which the waiting commit may be deployed. Throws unless that is `commit`, and all is accepted. */
function withAcceptance(
  project: string,
  record: FollowRecord,
  commit: string,
  accept: readonly string[],
): FollowRecord {
  const { outcome, accepted } = record;
  if (stateOf(record) !== "waiting" || !outcome?.commit.startsWith(commit)) {
    throw new NodeError(
      "project-conflict",
      `commit ${commit} of project ${project} does not wait`,
      {
        hint: `flotilla git status ${project} shows the newest commit`,
      },
    );
  }
  const consequences = unaccepted(outcome.obstacle?.consequences ?? [], accept);
  if (consequences.length > 0) {
    throw new NodeError("not-accepted", `commit ${commit} has further consequences`, {
      hint: `to deploy it anyway, add ${acceptOptions(consequences)}`,
      consequences,
    });
  }
  // A code accepts only the consequences that were shown, and none that a build adds.
  const shown = outcome.obstacle?.consequences?.map(({ name }) => name) ?? [];
  const names = [...(accepted?.commit === outcome.commit ? accepted.names : []), ...shown];
  return withChange(record, { outcome: null, accepted: { commit: outcome.commit, names } });
}

/** A limited caller must not decide what an unlimited credential deploys. */
function refuseLimited({ caller }: Call<unknown>, { access }: FollowRecord): void {
  if (caller.project === undefined || access === "project") return;
  const message = `${caller.name} is limited to project ${caller.project}, which follows with access to the cluster`;
  throw new NodeError("not-allowed", message, { hint: "ask an admin" });
}
