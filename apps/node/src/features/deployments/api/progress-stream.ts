import { isActiveDeployment } from "@flotilla/client/internal";
import { keepAlive } from "../../../api/heartbeat.js";
import { filteredValue } from "../../../api/response-filter.js";
import type { Call } from "../../../api/router.js";
import { limited } from "../../../limited.js";
import { waitUntil } from "../../volumes/index.js";
import type { DeployerOptions } from "../accept/parts.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import { describeDeployment } from "./progress.js";

/** The least time between two lines. */
const PAUSE_MS = 20;
/** Each line describes all containers, so many of them lengthen the pause, up to a limit. */
const PAUSE_MS_PER_CONTAINER = 3;
const SIZE_PAUSE_MS_MAX = 500;

/** The time after which the state is read again, although the view has not changed. */
const RECHECK_MS = 5_000;

/**
 * Writes a deployment's progress as lines of JSON until it ends. Each line has the whole state, so
 * a slow reader only misses intermediate ones.
 */
export async function streamProgress(
  call: Call,
  { project, id }: StoredDeployment,
  options: Pick<DeployerOptions, "view" | "deployments" | "reader">,
): Promise<void> {
  const { response, signal } = call;
  const { view, deployments } = options;
  response.writeHead(200, { "content-type": "application/x-ndjson" });
  using _alive = keepAlive(response);

  let last = "";
  while (!signal.aborted) {
    const { revision } = view;
    const beganMs = performance.now();
    const info = describeDeployment(deployments.get(project, id), options);
    const type = isActiveDeployment(info) ? "progress" : "done";
    const line = `${JSON.stringify({ type, result: filteredValue(response, info) })}\n`;
    if (type === "done") return void response.end(line);
    // Without its store this manager learns nothing, so the client must try another.
    if (!view.connected) return void response.end();

    if (!response.writableNeedDrain && line !== last) {
      response.write(line);
      last = line;
    }

    // Use at most a fifth of the daemon's time, and then wait for the next change.
    const sizeMs = Math.min(info.containers.length * PAUSE_MS_PER_CONTAINER, SIZE_PAUSE_MS_MAX);
    const pauseMs = Math.max(PAUSE_MS, sizeMs, 4 * (performance.now() - beganMs));
    await pauseUnlessEnded(pauseMs, { project, id }, options);
    const changed = waitUntil(view, limited(signal, RECHECK_MS), () => view.revision !== revision);
    await changed.catch(() => undefined);
  }
}

/** Pauses between two lines. The last line ends the user's command, so it does not wait. */
function pauseUnlessEnded(
  pauseMs: number,
  { project, id }: Pick<StoredDeployment, "project" | "id">,
  { view, deployments }: Pick<DeployerOptions, "view" | "deployments">,
): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resume, pauseMs);
    const stopListening = view.onChange(() => {
      const stored = deployments.find(project, id);
      if (stored !== undefined && !isActiveDeployment(stored.record)) resume();
    });
    function resume(): void {
      clearTimeout(timer);
      stopListening();
      resolve();
    }
  });
}
