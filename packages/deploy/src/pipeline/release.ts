import type { DeploymentRequest } from "@flotilla/client";
import { harmless, managerWithout } from "@flotilla/client/internal";
import { isRevisionMessage, MESSAGE_RULE } from "@flotilla/internal/compose";
import type { UpContext } from "../context.js";
import { DeployError } from "../errors.js";
import type { ReleaseChoices } from "../options.js";
import { readCheckout } from "./checkout.js";

/** The choices for a release, and the directory of its files. */
export interface Release extends ReleaseChoices {
  readonly directory: string;
}

/** Returns the fields of an `up` that its plan depends on. Throws DeployError for a faulty choice. */
export function releaseFields({ atomic, message }: ReleaseChoices): { readonly atomic?: true } {
  if (message !== undefined && !isRevisionMessage(message)) {
    throw new DeployError("invalid-argument", `the message must be ${MESSAGE_RULE}`, {
      hint: "pass only a subject, as git log -1 --format=%s prints it",
    });
  }
  return atomic ? { atomic } : {};
}

/** Adds the commit and the message to an `up` that is about to be submitted. */
export async function withProvenance(
  { api, environment, warn }: UpContext,
  request: DeploymentRequest,
  release: Release | undefined,
): Promise<DeploymentRequest> {
  if (release === undefined || request.action !== "up") return request;
  const { directory, checkout, message } = release;
  const provenance = {
    ...(checkout ?? (await readCheckout(directory, environment))),
    ...(message && { message }),
  };
  if (Object.keys(provenance).length === 0) return request;

  const outdated = managerWithout(await api.machines(), "releases");
  if (outdated === undefined) return { ...request, provenance };
  if (message) {
    const text = `warning: the message is not kept, because ${outdated.name} runs an earlier release`;
    warn({ code: "cluster", message: harmless(text) });
  }
  return request;
}
