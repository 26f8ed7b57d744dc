import { once } from "node:events";
import { type IncomingMessage, get as plainGet } from "node:http";
import { get as secureGet } from "node:https";
import type { DiagnosisInput } from "@flotilla/client/internal";
import { withLimit } from "../../limited.js";
import { clockSkew } from "../clock-skew.js";

const TIMEOUT_MS = 1_500;

type Clocks = NonNullable<DiagnosisInput["clocks"]>;

/** A machine and the URL of its API. */
interface Target {
  readonly name: string;
  readonly api: string;
}

/**
 * Reads the clocks of machines that send no report. A clock that is months off makes certificates
 * look invalid, which is often why. So this checks no certificate, sends no credentials, and uses
 * only the `Date` header of the public health route.
 */
export async function readClocks(targets: readonly Target[], cancel: AbortSignal): Promise<Clocks> {
  const read = ({ name, api }: Target): Promise<Clocks> =>
    withLimit(cancel, TIMEOUT_MS, async (signal) => {
      const asked = Date.now();
      const url = new URL("/health", api);
      const get = url.protocol === "https:" ? secureGet : plainGet;
      const request = get(url, { agent: false, rejectUnauthorized: false, signal });
      request.on("error", () => undefined);
      const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
      request.destroy();
      const ended = Date.parse(response.headers.date ?? "");
      if (Number.isNaN(ended)) return [];
      // The header has whole seconds, and Node reuses it for up to a second.
      const aheadMs = clockSkew({ asked, began: ended + 2_000, ended, answered: Date.now() });
      return [{ name, aheadMs }];
    }).catch(() => []);
  return (await Promise.all(targets.map(read))).flat();
}
