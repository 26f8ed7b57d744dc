import type { IncomingMessage } from "node:http";

/**
 * A worker sets this header to the role of the caller whose read it forwards under its own
 * certificate. The role decides only whether values are hidden.
 */
export const READ_AS_HEADER = "flotilla-read-as";

/** These reveal only what a worker can read from the store or ask other machines itself. */
const PATHS = [
  "alerts|autoscalers|backup-status|configs|doctor|events|network|pools|reports|secrets|states",
  "trust|updates|volumes|volume-snapshots|members|machines(/down)?|ingress(/addresses)?",
  "(images|services|units)(/[^/]+)?|units/[^/]+/(diff|explain|scale)",
  "restarts/[^/]+|rollouts/[^/]+(/history)?",
];
const READS = new RegExp(`^/(flotilla/v1/(${PATHS.join("|")})$|(fleet/v1|v1-alpha)(/|$))`);

/** Whether a manager answers this request for a worker, which follows too little to answer it itself. */
export function isWorkerRead({
  method,
  url = "/",
}: Pick<IncomingMessage, "method" | "url">): boolean {
  const { pathname } = new URL(url, "http://node");
  return method === "GET"
    ? READS.test(pathname)
    : method === "POST" && pathname === "/flotilla/v1/plan";
}

/** Whether a request lists the files of a container, which a distant machine may not do. */
export function listsContainerFiles({ url = "/" }: Pick<IncomingMessage, "url">): boolean {
  return /\/units\/[^/]+\/diff$/.test(new URL(url, "http://node").pathname);
}
