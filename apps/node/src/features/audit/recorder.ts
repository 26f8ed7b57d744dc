import type { AuditEntry } from "@flotilla/client";
import { plainAddress } from "../../api/auth/local/local-callers.js";
import type { SnapshotObserver } from "../../api/auth/snapshot-watch.js";
import { notedBody, type Observer } from "../../api/observed-request.js";
import { actionOf, laneOf } from "./classify.js";
import { clipped, endOf, subjectOf } from "./describe.js";
import type { ProjectOf } from "./owner.js";
import type { AuditQueue } from "./queue.js";
import { ANONYMOUS, type Lane, shareOf } from "./records.js";

/** A request that lasts longer is recorded before it ends, in milliseconds. */
const STARTED_MS = 1_000;

const MACHINE_ROUTE = "PUT /flotilla/v1/machines/:id/availability";

/** Options of {@link recorder}. */
export interface RecorderOptions {
  readonly queue: AuditQueue;
  /** This machine's name. */
  readonly machine: string;
  readonly isWorker: boolean;
  readonly projectOf: ProjectOf;
  /** Returns the name of a target that is given by its ID. */
  readonly nameOf: (route: string, id: string) => string | undefined;
}

/** Returns an observer of the router that turns requests into entries. */
export function recorder(options: RecorderOptions): Observer {
  const { queue, machine, isWorker, projectOf, nameOf } = options;
  const withMachineName = (details: string): string =>
    details.replace(/(?<=\bmachine=)[0-9a-f]{32}\b/, (id) => nameOf(MACHINE_ROUTE, id) ?? id);
  return (observed) => {
    const { request, route, caller } = observed;
    const isKnown = caller !== undefined && caller.kind !== "anonymous";
    const time = Date.now();
    const { socket } = request;
    const { remoteAddress } = socket;
    // The manager that answers records these.
    const isForManager =
      isWorker &&
      (caller?.project !== undefined || /^Bearer /i.test(request.headers.authorization ?? ""));
    const lane = isForManager ? undefined : laneOf(route, observed.access);
    // A deletion also removes the records of its target's name and owner.
    const target = lane && subjectOf(observed, undefined).target;
    const ownerBefore = target ? projectOf(route, target) : undefined;
    // A limited caller reads its own refusals, and must not learn names from them.
    const targetName = target && !caller?.project ? nameOf(route, target) : undefined;
    let started: { readonly id: string; readonly share: string } | undefined;

    function add(to: Lane, end: Pick<AuditEntry, "outcome" | "error">): typeof started {
      const subject = subjectOf(observed, notedBody(request), targetName);
      const owner = isKnown ? (ownerBefore ?? projectOf(route, subject.target)) : undefined;
      const project = caller?.project ?? owner;
      const name = isKnown ? clipped(caller.name) : ANONYMOUS;
      const { id, share } = (to === "changes" ? started : undefined) ?? {
        id: queue.nextId(),
        share: shareOf(project, name),
      };
      const entry: AuditEntry = {
        id,
        time,
        caller: name,
        ...(remoteAddress === undefined ? {} : { address: plainAddress(remoteAddress) }),
        machine,
        ...(project === undefined ? {} : { project }),
        action: actionOf(route, notedBody(request)),
        route,
        ...subject,
        ...(subject.details && { details: clipped(withMachineName(subject.details)) }),
        ...end,
      };
      queue.add({ lane: to, share, entry });
      return { id, share };
    }

    const begin = (to: Lane): void => {
      started = add(to, { outcome: to === "logs" ? "ok" : "started" });
    };
    const timer = lane && isKnown ? setTimeout(begin, STARTED_MS, lane).unref() : undefined;
    void observed.outcome.then((outcome) => {
      clearTimeout(timer);
      if (outcome.forwarded) return;
      const end = endOf(outcome, socket.destroyed);
      if (end.outcome === "refused") {
        add(started && lane === "changes" ? lane : "refusals", end);
      } else if (lane === "logs") {
        // Closing the connection is the normal way to stop following a log.
        if (!started) add(lane, end.outcome === "interrupted" ? { outcome: "ok" } : end);
      } else if (lane === "changes") {
        // Failed attempts to join need no credential, so they must not displace changes.
        add(isKnown || end.outcome === "ok" ? lane : "refusals", end);
      }
    });
  };
}

/** Returns an observer that records the snapshots that clients take of the store. */
export function snapshotRecorder(queue: AuditQueue, machine: string): SnapshotObserver {
  return ({ name, address }, time, error) => {
    const caller = clipped(name);
    const isRefused = error?.code === "permission-denied";
    const entry: AuditEntry = {
      id: queue.nextId(),
      time,
      caller,
      address,
      machine,
      action: "store snapshot",
      target: "",
      outcome: error === undefined ? "ok" : isRefused ? "refused" : "failed",
      ...(error && { error: error.code }),
    };
    queue.add({
      lane: isRefused ? "refusals" : "changes",
      share: shareOf(undefined, caller),
      entry,
    });
  };
}
