import { notedBody } from "../../../api/observed-request.js";
import { filterResponse } from "../../../api/response-filter.js";
import { limitedRefusal, type ProjectGate } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import type { ProjectWriter } from "../project-writer.js";
import { inNamespace } from "../resources.js";
import type { LimitedCall } from "./checks.js";
import { RULES, type Rule, type UserRoute } from "./rules.js";
import { Scope, unitNamesIn } from "./scope.js";

/** The parts of the daemon that the gate uses. The view must be a manager's. */
export interface GateOptions
  extends Pick<FeatureContext, "view" | "models">,
    Pick<LimitedCall, "ownership" | "confinement"> {
  readonly writer: Pick<ProjectWriter, "create">;
}

/** Applies the rule of its route to each request of a caller that is limited to a project. */
export function projectGate(options: GateOptions): ProjectGate {
  const { view, models, ownership, confinement } = options;
  return async (route, call, project) => {
    const { request, response, caller } = call;
    const rule = (RULES[route as UserRoute] ?? "refused") as Rule<unknown>;
    if (rule === "refused") throw limitedRefusal(caller, "this command");
    // A CI job may build an image or store a secret before its first `compose up`.
    const isChange = caller.role === "deploy" && /^(PUT|POST)/.test(route);
    if (isChange && !ownership.project(project)) await options.writer.create([project]);
    if (ownership.project(project)?.isFolder) refuseFreeNames(project, options);
    const scope = new Scope(project, options);
    await rule.check?.({ ...call, scope, view, models, ownership, confinement });
    // An error may repeat the names that the caller has sent.
    let sent: ReadonlySet<string> | undefined;
    filterResponse(response, {
      value: (value) => (rule.show === undefined ? value : rule.show(value, scope)),
      errorText: (text) => {
        sent ??= unitNamesIn(JSON.stringify(notedBody(request) ?? ""));
        return scope.conceal(text, sent);
      },
    });
  };
}

/**
 * Throws NodeError if a folder has a unit that its project cannot own. A limited caller would not see that
 * unit, and could start a second one on its data.
 */
function refuseFreeNames(project: string, { view, models }: GateOptions): void {
  for (const [name, { value }] of view.units) {
    if (inNamespace(project, "unit", name) || models.get(name, value).folder !== project) continue;
    throw new NodeError(
      "not-allowed",
      `a limited credential cannot use the folder ${project}: the names of some of its units do not begin with ${project}-`,
      { hint: "use an unlimited credential, or rename those units and deploy once with one" },
    );
  }
}
