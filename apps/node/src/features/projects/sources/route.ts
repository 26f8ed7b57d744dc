import type { ProjectSource } from "@flotilla/client";
import { sendJson } from "../../../api/http-errors.js";
import { numberOption } from "../../../api/query.js";
import type { Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { StoredRevision } from "../revisions/records.js";
import type { RevisionLog } from "../revisions/revision-log.js";
import { nameOf } from "../routes.js";
import { sourceInfoOf } from "./records.js";
import type { SourceStore } from "./source-store.js";

/** Adds the only route that returns the files of a source. */
export function sourceRoute(
  router: Router,
  view: ClusterView,
  revisions: RevisionLog,
  sources: SourceStore,
): void {
  async function readSource(project: string, number?: number): Promise<ProjectSource> {
    await view.refresh();
    const known = await revisions.all(project);
    const spec =
      number === undefined
        ? view.records.declaration.get(project)?.value.applied
        : known.find(({ revision }) => revision === number)?.spec;
    const record = spec?.source;
    const files = record && (await sources.read(project, record.id));
    if (record === undefined || files === undefined) {
      const others = known.filter((revision) => revision.spec?.source?.id !== record?.id);
      throw noSource(project, number, others);
    }
    return { ...sourceInfoOf(record), files };
  }

  router.on(
    "GET /flotilla/v1/projects/:name/source",
    async (call) => {
      const source = await readSource(nameOf(call), numberOption(call.query, "revision"));
      call.response.setHeader("cache-control", "no-store");
      sendJson(call.response, 200, source);
    },
    { manager: true },
  );
}

function noSource(
  project: string,
  number: number | undefined,
  others: readonly StoredRevision[],
): NodeError {
  const subject = number === undefined ? "its present state" : `revision ${number}`;
  const newest = others.findLast((revision) => revision.spec?.source !== undefined);
  const hint = newest
    ? `--revision ${newest.revision} selects the newest revision that has its files`
    : "flotilla compose up in the project's directory stores them";
  return new NodeError("not-found", `project ${project} has no files for ${subject}`, { hint });
}
