/** The result of a project's last update, and its Undo. */
import type { VNode } from "preact";
import { ActionButtons } from "../actions/dialog.js";
import { updateRollback } from "../actions/image-updates.js";
import { authorText } from "../format.js";
import { applications } from "../state/cluster.js";
import type { LastUpdate, UpdateState } from "../state/last-update.js";
import type { Condition } from "../state/model.js";
import { withVolumeNames } from "../state/resource-names.js";
import { useLastUpdates } from "../state/use-last-updates.js";
import { Ago, Badge } from "./basics.js";
import { NewImages } from "./new-images.js";

const RESULTS: Readonly<Record<UpdateState, Condition>> = {
  updating: { tone: "busy", label: "updating" },
  updated: { tone: "good", label: "updated" },
  unconfirmed: { tone: "busy", label: "not seen to work yet" },
  crashed: { tone: "bad", label: "failed after the update" },
  failed: { tone: "bad", label: "failed" },
  cancelled: { tone: "idle", label: "cancelled" },
  "rolling-back": { tone: "busy", label: "rolling back" },
  "rollback-failed": { tone: "bad", label: "rollback failed" },
  "rolled-back": { tone: "busy", label: "images rolled back" },
  "partly-undone": { tone: "busy", label: "partly undone" },
  undone: { tone: "idle", label: "undone" },
};

/** A project's last update on its own page, if it has one to show. */
export function LastUpdateCard({ project }: { readonly project: string }): VNode | null {
  const update = useLastUpdates(project).data?.get(project)?.update;
  if (update === undefined) return null;
  const { at, author, images } = update;
  const detail = detailOf(update);
  return (
    <article class="card deployment" aria-label="Last update">
      <div class="section-head">
        <div>
          <div class="title">
            <h2>Last update</h2>
            <Badge {...resultOf(update)} />
          </div>
          <p class="muted">
            Started <Ago time={at} /> {author && `by ${authorText(author)}`}
          </p>
        </div>
        <UndoButton update={update} />
      </div>
      <NewImages images={images} />
      {detail && <p>{detail}</p>}
    </article>
  );
}

/** An update's result, with what a rollback has left of it. */
export function UpdateResult({ update }: { readonly update: LastUpdate }): VNode {
  const detail = detailOf(update);
  return (
    <div>
      <Badge {...resultOf(update)} />
      {detail && <div class="muted small">{detail}</div>}
    </div>
  );
}

/** The button that undoes an update, if there is something to undo. */
export function UndoButton({ update }: { readonly update: LastUpdate }): VNode | null {
  const { project, undo, laterChanges } = update;
  return undo ? <ActionButtons actions={[updateRollback(project, undo, laterChanges)]} /> : null;
}

function resultOf({ project, state, hasFailed }: LastUpdate): Condition {
  if (state === "undone" && hasFailed) return { tone: "busy", label: "failed and undone" };

  // A verdict covers only a version's first minutes, and only the updated services.
  const own = applications.value.find(({ kind, name }) => kind === "project" && name === project);
  const isDown = own?.condition.tone === "bad";
  if (isDown && (state === "updated" || state === "unconfirmed")) {
    return { tone: "bad", label: "updated, now down" };
  }
  return RESULTS[state];
}

function detailOf({ state, undo, isDeployed, notRestored = [] }: LastUpdate): string | undefined {
  if (state === "partly-undone") {
    return `Not restored: ${notRestored.map(withVolumeNames).join(", ")}.`;
  }
  if (state === "rolled-back") {
    return undo ? "The data was not restored. Undo restores it." : "No data was restored.";
  }
  return state === "failed" && !isDeployed ? "The previous images are deployed." : undefined;
}
