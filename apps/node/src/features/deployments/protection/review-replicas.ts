import { uploadConsequences } from "../../../state/data/upload-replicas.js";
import { fileOf } from "../../../state/units/definitions.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { templateOf } from "../plan/names.js";
import { withConsequences } from "../plan/with-consequences.js";
import type { Planned } from "./candidate.js";

/** Adds the consequences that more or fewer replicas have for their writes to uploads. */
export function reviewReplicas(planned: Planned, view: ClusterView): Planned {
  // Only an `up` and a rollback have a statement. The other commands name the containers that they remove.
  const { program, statement } = planned;
  if (statement === undefined) return planned;

  const consequences = program.plan.services.flatMap(({ action, instances, add, remove }) => {
    const [changed] = [...add, ...remove];
    if (changed === undefined || action === "remove") return [];

    const template = templateOf(changed);
    const written = program.files[template];
    const { content = "" } = written ? fileOf(written) : (view.units.get(template)?.value ?? {});
    const before = [...new Set(instances).difference(new Set(add)), ...remove];
    return uploadConsequences({ template, content, before, after: instances }, view);
  });
  return { ...planned, program: withConsequences(program, consequences) };
}
