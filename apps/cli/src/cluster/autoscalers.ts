import { type Autoscaler, type Client, ClientError } from "@flotilla/client";

/** For `catch` on a route that never answers `not-found` itself: an older daemon gives undefined. */
export function ifUnsupported(error: unknown): undefined {
  if (ClientError.is(error) && error.code === "not-found") return undefined;
  throw error;
}

/** Lists the autoscaled templates. An older daemon has none. */
export async function autoscalersOf(api: Client): Promise<readonly Autoscaler[]> {
  return (await api.scaling.autoscalers().catch(ifUnsupported)) ?? [];
}
