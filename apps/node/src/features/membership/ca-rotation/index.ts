import type { Router } from "../../../api/router.js";
import { PassLoop } from "../../../pass-loop.js";
import { CURRENT_AUTHORITY } from "../../../state/kinds/membership.js";
import type { MembershipContext } from "../routes/context.js";
import { CaFollower, type CaRotationOptions } from "./follower.js";
import { CaRotator } from "./rotator.js";
import { caRoutes } from "./routes.js";

const PASS_MS = 2_000;

/** Adds the routes of a CA rotation and starts this machine's part. Dispose it after the signal aborts. */
export function startCaRotation(
  router: Router,
  context: MembershipContext & CaRotationOptions,
  isEnrolled: boolean,
): AsyncDisposable {
  const { view, enrollment, log, signal } = context;
  const rotator = new CaRotator(context);
  caRoutes(router, context, rotator);
  const isManager = isEnrolled && enrollment.state.role === "manager";
  const parts = [...(isEnrolled ? [new CaFollower(context)] : []), ...(isManager ? [rotator] : [])];
  const loops = parts.map((part) => {
    const pass = (): Promise<void> =>
      part.pass().catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
    const rest = { when: () => part.isIdle, until: [view] };
    return new PassLoop({ task: "rotate the CA", pass, intervalMs: PASS_MS, log, rest });
  });
  let seen = 0;
  const stop = view.onChange(() => {
    const version = view.versionOf("authority", "authorityReport");
    if (version === seen || !view.records.authority.has(CURRENT_AUTHORITY)) return;
    seen = version;
    for (const loop of loops) loop.wake();
  });
  return {
    async [Symbol.asyncDispose]() {
      stop();
      await Promise.all(loops.map((loop) => loop[Symbol.asyncDispose]()));
    },
  };
}
