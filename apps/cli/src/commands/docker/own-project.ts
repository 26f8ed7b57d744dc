import { ClientError } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";

/** Returns the project that the caller is limited to, if it is limited. */
export async function ownProject({ api }: Context): Promise<string | undefined> {
  const [only, ...others] = await api.projects.list();
  if (only === undefined || others.length > 0) return undefined;
  return (await api.projects.check(only.name, { units: [] })).limited ? only.name : undefined;
}

/** Explains why a limited caller cannot create a volume or a network. Other errors are rethrown. */
export async function refuseName(
  context: Context,
  kind: string,
  name: string,
  error: unknown,
): Promise<never> {
  const project = ClientError.is(error) && error.status === 403 && (await ownProject(context));
  if (!project) throw error;
  const hint = `choose an unused name that starts with ${project}_`;
  throw new CliError(`cannot create ${kind} ${name}: project ${project} may not use it`, { hint });
}
