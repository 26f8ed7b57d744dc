import { sleep } from "@flotilla/internal";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { numberOption } from "../../api/query.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { withLimit } from "../../limited.js";
import type { ProjectOf } from "./owner.js";
import { ANONYMOUS, EntrySchema, LANES, shareOf } from "./records.js";
import type { Trail } from "./trail.js";

/** A worker cannot write the trail, so it sends its entries to a manager. */
export const RELAY_ROUTE = "POST /flotilla/v1/local/audit";
/** The number of entries that are written or relayed at a time. */
export const BATCH = 500;

const LIMIT = { default: 100, max: 30_000 };
/** In milliseconds. A read waits only briefly for this machine's own entries. */
const FLUSH_MS = 2_000;
const STORE_MS = 8_000;

const RelaySchema = v.pipe(
  v.array(v.object({ lane: v.picklist(LANES), entry: EntrySchema })),
  v.maxLength(BATCH),
);

/** Options of {@link auditRoutes}. */
export interface AuditRoutesOptions {
  readonly trail: Trail;
  readonly projectOf: ProjectOf;
  /** Returns when a project was created. Earlier entries are those of another project of its name. */
  readonly createdAt: (project: string) => number | undefined;
  /** Writes this machine's waiting entries. It never rejects. */
  readonly flush: () => Promise<void>;
  /** Returns the name of the machine with this ID. */
  readonly nameOf: (machineId: string) => string;
}

/** Adds the routes that read the trail and take the entries of workers. */
export function auditRoutes(router: Router, options: AuditRoutesOptions): void {
  const { trail, projectOf, createdAt, flush, nameOf } = options;
  router
    .on(
      "GET /flotilla/v1/audit",
      async ({ query, caller, response, signal }) => {
        const [since, until] = [numberOption(query, "since"), numberOption(query, "until")];
        const project = query.get("project") ?? caller.project;
        if (caller.project !== undefined && project !== caller.project) {
          throw new NodeError(
            "not-allowed",
            `${caller.name} is limited to project ${caller.project}`,
          );
        }
        const name = query.get("caller");
        const selection = {
          ...(project === undefined ? {} : { project }),
          ...(name === null ? {} : { caller: name }),
          ...(since === undefined ? {} : { since }),
          ...(until === undefined ? {} : { until }),
          limit: Math.min(numberOption(query, "limit") ?? LIMIT.default, LIMIT.max),
          onlyProjects: caller.role !== "admin",
        };
        const entries = await withLimit(signal, STORE_MS, async (limit) => {
          await Promise.race([flush(), sleep(FLUSH_MS, limit)]);
          return trail.read(selection, limit);
        });
        const start = caller.project === undefined ? 0 : (createdAt(caller.project) ?? Infinity);
        sendJson(
          response,
          200,
          entries.filter(({ time }) => time >= start),
        );
      },
      { manager: true },
    )
    .on(
      RELAY_ROUTE,
      async ({ request, caller, response, signal }) => {
        const sender = caller.machineId ?? "";
        // A worker speaks only for itself, and cannot displace the entries of other machines.
        const [share, machine] = [shareOf("worker", sender), nameOf(sender)];
        const records = checked(RelaySchema, await readJson(request)).map(({ lane, entry }) => {
          // Workers do not know the owners of resources.
          const owner =
            entry.caller === ANONYMOUS ? undefined : projectOf(entry.route ?? "", entry.target);
          const project = entry.project ?? owner;
          return { lane, share, entry: { ...entry, machine, ...(project && { project }) } };
        });
        await withLimit(signal, STORE_MS, (limit) => trail.append(records, limit));
        response.writeHead(204).end();
      },
      { workers: true },
    );
}
