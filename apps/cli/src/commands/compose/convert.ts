import { convertProject, localFiles } from "@flotilla/compose/convert";
import { type Invocation, loadWithSelection } from "../../projects/invocation.js";
import { printNotices } from "../../projects/notices.js";

/** `flotilla compose convert`. Stored files are named without the suffix that `up` gives them. */
export async function convert(invocation: Invocation, names: readonly string[]): Promise<void> {
  const { context } = invocation;
  const { project, selected } = await loadWithSelection(invocation, names);
  const { services, notices } = await convertProject(project, {
    files: localFiles,
    privateVariables: "secret",
    backupSettings: "unsupported",
  });
  printNotices(context, notices);
  const units = services
    .filter(({ service }) => selected.has(service))
    .flatMap((one) => [
      ...(one.pod?.service === one.service ? [one.pod] : []),
      one,
      ...(one.timer
        ? [{ ...one, ...one.timer, file: one.timer.unit, instances: [one.timer.unit] }]
        : []),
    ])
    .map(({ service, file, instances, content }) => ({ service, file, instances, content }));
  await context.output.show(units, () =>
    units
      .map(({ file, instances, content }) => `# ${file}: ${instances.join(" ")}\n${content}`)
      .join("\n"),
  );
}
