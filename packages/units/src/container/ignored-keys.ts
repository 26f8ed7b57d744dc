import type { ValueProblem } from "../keys/value-type.js";
import type { AssignmentNode } from "../syntax/tree.js";

const NO_LABELS = "Remove it: containers get no SELinux label.";

/** Lines that Podman acts on, and whose absence neither widens access nor loses data. */
const IGNORED: readonly (readonly [line: RegExp, hint: string])[] = [
  [/^AutoUpdate="?local"?$/, "Run `flotilla deploy` to roll out a tag that has moved."],
  [
    /^Log(?:Opt=|Driver=(?!"?(?:journald|none|passthrough)"?$))/,
    "Remove it: output goes to the unit's journal, unless StandardOutput= names another place.",
  ],
  [/^Annotation=/, "Remove it, or use Label=."],
  [/^CgroupsMode=/, "Remove it: the container is in its unit's cgroup."],
  [/^ExposeHostPort=/, "Remove it: containers on the same network can reach all ports."],
  [/^GlobalArgs=--log-level[= ]\w+$/, "Remove it: Podman is not used."],
  [/^GroupAdd=keep-groups$/, "No user's groups are inherited. Name each group by its number."],
  [/^Health(?:LogDestination|MaxLog\w+)=/, "Remove it."],
  [/^HealthStartup\w+=/, "Use HealthStartPeriod=, or StartExec= in [X-Health]."],
  [/^Retry(?:Delay)?=/, "Remove it."],
  [/^SecurityLabel(?:Nested=|Type=(?:spc|container_runtime|unconfined)_t$)/, NO_LABELS],
];

/** Returns the warning for a line of [Container] or [Pod] that is accepted without effect. */
export function checkIgnored({ key, value }: AssignmentNode): ValueProblem | undefined {
  const line = `${key}=${value}`;
  const [, hint] = IGNORED.find(([pattern]) => pattern.test(line)) ?? [];
  if (hint === undefined) return undefined;
  return { code: "ignored-key", severity: "warning", message: `${line} is ignored.`, hint };
}
