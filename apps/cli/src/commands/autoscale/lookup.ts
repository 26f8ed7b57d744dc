import { type Autoscaler, type Client, ClientError } from "@flotilla/client";

/** For `catch`: turns an older daemon's "no such route" into undefined. */
export function ifUnsupported(error: unknown): undefined {
  const isMissing = ClientError.is(error) && error.code === "not-found";
  if (isMissing && error.message.includes("no such route")) return undefined;
  throw error;
}

/** Lists the autoscaled templates. An older daemon has none. */
export async function autoscalersOf(api: Client): Promise<readonly Autoscaler[]> {
  return (await api.scaling.autoscalers().catch(ifUnsupported)) ?? [];
}
