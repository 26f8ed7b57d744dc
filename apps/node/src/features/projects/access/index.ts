import { notedBody } from "../../../api/observed-request.js";
import { filterResponse } from "../../../api/response-filter.js";
import { limitedRefusal, type ProjectGate } from "../../../api/router.js";
import type { FeatureContext } from "../../feature.js";
import type { ProjectWriter } from "../project-writer.js";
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
    // A folder is an admin's, and may have got the name after the credential was issued.
    if (ownership.project(project)?.isFolder) throw limitedRefusal(caller, "a folder of units");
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
