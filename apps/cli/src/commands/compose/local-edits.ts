import type { ConvertedService } from "@flotilla/compose/convert";
import { printable } from "../../output/printable.js";
import type { Targets } from "./containers.js";
import { deployedFiles } from "./conversion.js";
import type { Invocation } from "./invocation.js";
import { loadComposeProject } from "./project.js";
import { StoredFiles } from "./stored-files.js";

/**
 * Warns about uploads, secrets and configs that were edited after the last `up`. Docker mounts the
 * local files, so guides apply such an edit with `restart`, or with `stop` and `start`.
 */
export async function warnOfLocalEdits(invocation: Invocation, targets: Targets): Promise<void> {
  // With -p there need not be a Compose file, and a faulty one must not prevent a restart.
  const edits = await findEdits(invocation, targets).catch(() => []);
  for (const { service, origins } of edits) {
    const fact = `${service} does not get the local changes to ${origins.join(", ")}`;
    invocation.context.warn(printable(`warning: ${fact}; flotilla compose up sends them`));
  }
}

async function findEdits(
  invocation: Invocation,
  { project: name, snapshot, services }: Targets,
): Promise<{ service: string; origins: string[] }[]> {
  const { context, command, environment } = invocation;
  const { api } = context;
  const deployed = await deployedFiles(api, name, snapshot.units);
  if (
    ![...deployed.values()].some((text) =>
      /^(Config|Secret)=(?!.*=variables$)|\.bind\..*\.v/m.test(text),
    )
  ) {
    return [];
  }
  const names = services.map(({ service }) => service);
  const [{ ProjectData }, project, stored, machines] = await Promise.all([
    import("./data/index.js"),
    loadComposeProject(command, environment, { profiles: ["*"], quiet: true }),
    StoredFiles.open(api, name),
    api.machines(),
  ]);
  const state = { ...snapshot, stored, machines };
  const { conversion } = await ProjectData.open(invocation, project, state);
  const versionsOf = ({ files, volumes }: ConvertedService): { name: string; origin: string }[] => [
    // Docker does not apply changed variables at a restart either.
    ...files.filter(({ isEnvironment }) => !isEnvironment),
    ...conversion.binds
      .filter(({ isShared, volume }) => isShared && volumes.includes(volume))
      .map(({ volume, shown }) => ({ name: volume, origin: shown })),
  ];
  return conversion.services
    .filter(({ service }) => names.includes(service))
    .map((one) => {
      const text = deployed.get(one.pod?.unit ?? one.unit) ?? "";
      // The last part of a name is the fingerprint of the content.
      const edited = versionsOf(one).filter(
        ({ name }) => !text.includes(name) && text.includes(name.replace(/[^.]+$/, "")),
      );
      return { service: one.service, origins: [...new Set(edited.map(({ origin }) => origin))] };
    })
    .filter(({ origins }) => origins.length > 0);
}
