import { pipeline } from "node:stream/promises";
import { readOutcome } from "@flotilla/client/internal";
import { parsePublicKey } from "@flotilla/update/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { bodyOf, streamJob } from "../../../api/job-stream.js";
import type { Peers } from "../../../api/peers.js";
import { flagOption, numberOption } from "../../../api/query.js";
import { type Call, type CallOf, type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { changeRecord } from "../../../state/writes/settings.js";
import type { CapabilityUsers } from "../../feature.js";
import { changeUpdate, pause, resume, rollback, start } from "../commands.js";
import { refuse, type Update, type UpdateContext } from "../context.js";
import { updateStatus } from "../progress.js";
import type { ReleasePeers, ReleaseStore } from "../release-store.js";
import { parseChannel, parseStart } from "./schemas.js";

/** A transfer from another machine is given up after this long without data, in milliseconds. */
const STALL_MS = 30_000;

const Key = v.strictObject({ pem: v.pipe(v.string(), v.maxLength(4_096)) });
const Resume = v.strictObject({ skipFailed: v.optional(v.boolean(), false) });

/** Adds the public routes for updates, and those through which machines exchange releases. */
export function updateRoutes(
  router: Router,
  context: UpdateContext,
  releases: ReleaseStore,
  capabilityUsers: CapabilityUsers,
): void {
  const { store, keys, view } = context;

  async function change(
    { response }: CallOf<"POST /flotilla/v1/updates/start">,
    command: (view: ClusterView) => Update,
  ): Promise<void> {
    await changeUpdate(context, command);
    sendJson(response, 200, updateStatus(view));
  }

  async function remove({ response }: Call, key: string, missing: string): Promise<void> {
    const { deleted, revision } = await store.delete(key);
    if (deleted === 0) throw new NodeError("not-found", missing);
    await view.reaches(revision);
    response.writeHead(204).end();
  }

  router
    .on("GET /flotilla/v1/updates", ({ response }) => sendJson(response, 200, updateStatus(view)))
    .on("POST /flotilla/v1/updates/keys", async ({ request, response }) => {
      const given = checked(Key, await readJson(request)).pem;
      const { id, pem } = await Promise.resolve(given).then(parsePublicKey).catch(refuse);
      const put = await store.put(keys.of("updateKey", id), encodeRecord("updateKey", { pem }));
      await view.reaches(put.revision);
      sendJson(response, 200, { id });
    })
    .on("DELETE /flotilla/v1/updates/keys/:id", (call) => {
      const { id = "" } = call.parameters;
      return remove(call, keys.of("updateKey", id), `key ${id} is not trusted`);
    })
    .on("POST /flotilla/v1/updates/releases", ({ request, response, signal }) =>
      streamJob(response, async () => {
        await view.refresh({ signal });
        const body = bodyOf(request)[Symbol.asyncIterator]();
        const { id } = await releases
          .publish({ [Symbol.asyncIterator]: () => body }, signal)
          .catch(refuse)
          .finally(() => body.return?.());
        const published = updateStatus(view).releases.find((release) => release.id === id);
        if (published !== undefined) return published;
        throw new NodeError("not-found", `release ${id} was removed while it was being published`);
      }),
    )
    .on("POST /flotilla/v1/updates/start", async (call) => {
      const request = parseStart(await readJson(call.request));
      await change(call, () => start(view, request, Date.now()));
    })
    .on("POST /flotilla/v1/updates/pause", (call) => change(call, pause))
    .on("POST /flotilla/v1/updates/resume", async (call) => {
      const { skipFailed } = checked(Resume, await readJson(call.request));
      await change(call, () => resume(view, skipFailed));
    })
    .on("POST /flotilla/v1/updates/rollback", (call) => {
      const force = flagOption(call.query, "force");
      return change(call, () => rollback(view, Date.now(), capabilityUsers, force));
    })
    .on("PUT /flotilla/v1/updates/channels/:name", async ({ parameters, request, response }) => {
      const { name = "" } = parameters;
      const body = await readJson(request);
      await changeRecord(context, "updateChannel", name, (stored) =>
        parseChannel(name, body, stored),
      );
      response.writeHead(204).end();
    })
    .on("DELETE /flotilla/v1/updates/channels/:name", (call) => {
      const { name = "" } = call.parameters;
      return remove(call, keys.of("updateChannel", name), `channel ${name} follows no server`);
    })
    .on(
      "GET /flotilla/v1/local/releases/:id",
      async ({ parameters, response }) => {
        const file = releases.read(parameters["id"] ?? "");
        response.writeHead(200, { "content-type": "application/octet-stream" });
        // `pipeline` leaves the file open if the peer has gone.
        await pipeline(file, response).finally(() => file.destroy());
      },
      { workers: true },
    )
    .on("POST /flotilla/v1/local/releases/:id", ({ parameters, query, response, signal }) =>
      streamJob(response, async () => {
        await view.reaches(numberOption(query, "revision") ?? 0);
        await releases.fetch(parameters["id"] ?? "", signal);
      }),
    );
}

/** The client side of the routes between machines. */
export function releasePeers(peers: Peers, view: ClusterView): ReleasePeers {
  return {
    async open(machine, id, signal) {
      const route = `GET /flotilla/v1/local/releases/${id}` as const;
      const response = await peers.open(machine, { route, signal });
      return response.setTimeout(STALL_MS, () =>
        response.destroy(new Error("the transfer stalled")),
      );
    },
    async replicate(machine, id, signal) {
      const route = `POST /flotilla/v1/local/releases/${id}?revision=${view.lastChange}` as const;
      await readOutcome(await peers.open(machine, { route, signal }));
    },
  };
}
