import { readText } from "@flotilla/client/internal";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import type { Peers } from "../../../api/peers.js";
import { type CallOf, type Router, readJson } from "../../../api/router.js";
import { unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { unknownUnit } from "../../../state/writes/registry.js";
import type { ClusterImages } from "../cluster-images.js";
import type { Containers } from "../containers.js";
import { respondWithJob, withStatus } from "./image-routes.js";
import { BODIES } from "./schemas.js";

/** The parts that `diff` and `commit` depend on. */
export interface ContainerRoutesOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly machineId: string;
  readonly peers: Peers;
  readonly cluster: ClusterImages;
  readonly containers: Containers;
}

const DIFF_MS = 120_000;

/** Adds the routes that read a container's writable layer, on whichever machine has it. */
export function containerRoutes(router: Router, options: ContainerRoutesOptions): void {
  const { machineId, peers, cluster, containers } = options;
  const localDiff = withStatus(
    async ({ parameters, response, signal }: CallOf<"GET /flotilla/v1/units/:name/diff">) =>
      sendJson(response, 200, await containers.changes(unitName(parameters).name, { signal })),
  );
  router
    .on("GET /flotilla/v1/local/units/:name/diff", localDiff, { workers: true })
    .on("GET /flotilla/v1/units/:name/diff", async (call) => {
      const { name } = unitName(call.parameters);
      const machine = machineOf(name, call.query.get("machine") ?? undefined, options);
      if (machine === machineId) return localDiff(call);
      const route = `GET /flotilla/v1/local/units/${encodeURIComponent(name)}/diff` as const;
      const changes = await peers.open(machine, { route, signal: call.signal, timeoutMs: DIFF_MS });
      const text = await readText(changes);
      call.response.writeHead(200, { "content-type": "application/json" }).end(text);
    })
    .on("POST /flotilla/v1/units/:name/commit", async (call) => {
      const { name: unit } = unitName(call.parameters);
      const body = checked(BODIES.commit, await readJson(call.request));
      const machine = machineOf(unit, body.machine, options);
      await respondWithJob(call, (job) => cluster.commit(machine, { ...body, unit }, job));
    });
}

/** Returns the machine of a container unit. A global one needs `chosen`. */
export function machineOf(
  name: string,
  chosen: string | undefined,
  { view, models }: Pick<ContainerRoutesOptions, "view" | "models">,
): string {
  const unit = view.units.get(name)?.value;
  if (unit === undefined) throw unknownUnit(name);
  if (models.get(name, unit).model?.container === undefined) {
    throw new NodeError("bad-request", `unit ${name} has no [Container] section`);
  }
  const scheduled = view.schedule.get(name)?.value.machine;
  const all = scheduled === undefined ? [...(view.states.get(name)?.keys() ?? [])] : [scheduled];
  const [machine, another] = all.filter((id) => chosen === undefined || id === chosen);
  if (machine === undefined) {
    throw new NodeError("not-found", `unit ${name} is not on ${chosen ?? "any machine"}`, {
      hint: `flotilla status ${name}`,
    });
  }
  if (another === undefined) return machine;
  throw new NodeError("bad-request", `unit ${name} is on ${all.length} machines`, {
    hint: "choose one with --machine",
  });
}
