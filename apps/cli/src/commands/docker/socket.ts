import type { DockerRight, DockerSocketSettings } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { accessText } from "@flotilla/deploy/internal/light";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { table } from "../../output/table.js";
import type { Verb } from "./verb.js";

interface SocketOptions extends Partial<DockerSocketSettings> {
  readonly grant?: readonly string[];
  readonly revoke?: readonly string[];
}

/** `flotilla docker socket`. */
export const socket: Verb<SocketOptions> = ({ context }, [name], options) => {
  const { use, grant, revoke } = options;
  if (name || grant || revoke) return changeRights(context, name ?? "", options);
  return use === undefined ? list(context) : switchTo(context, use);
};

async function list({ api, output }: Context): Promise<void> {
  const { use, users, grants = [] } = await api.dockerSocket.get();
  await output.write(`Setting: ${use}\n`);
  if (users.length > 0) {
    const rows = users.map((user) => [user.unit, accessText(user)]);
    await output.write(table([["UNIT", "ACCESS"], ...rows]));
  }
  if (grants.length > 0) {
    const rows = grants.map(({ project, service, rights }) => [
      `${project}/${service}`,
      rights.join(", "),
    ]);
    await output.write(`\n${table([["SERVICE", "GRANTED"], ...rows])}`);
  }
}

async function switchTo({ api, output }: Context, use: DockerSocketSettings["use"]): Promise<void> {
  const before = await api.dockerSocket.get();
  await api.dockerSocket.set({ use });
  const earlier = new Map(before.users.map((one) => [one.unit, accessText(one)]));
  const changed = (await api.dockerSocket.get()).users
    .filter((one) => earlier.get(one.unit) !== accessText(one))
    .map(({ unit }) => unit);
  const next = `Running containers keep their socket until they start again:\n  flotilla restart ${changed.join(" ")}\n`;
  await output.write(`Setting: ${use}\n${changed.length > 0 ? next : ""}`);
}

async function changeRights(context: Context, name: string, options: SocketOptions): Promise<void> {
  const { api, output, warn } = context;
  const [, project, service] = /^([^/]+)\/([^/]+)$/.exec(name) ?? [];
  const granted = rightsIn(options.grant);
  const revoked = rightsIn(options.revoke);
  if (!project || !service || granted.length + revoked.length === 0 || options.use) {
    throw new CliError("expected PROJECT/SERVICE with --grant or --revoke, and without --use", {
      hint: "for example: flotilla docker socket site/proxy --grant variables",
    });
  }

  const { users } = await api.dockerSocket.get();
  for (const right of granted) {
    await api.dockerSocket.grant({ project, service, right });
    await output.write(`Granted ${right} to ${name}\n`);
  }
  for (const right of revoked) {
    await api.dockerSocket.revoke({ project, service, right });
    await output.write(`Revoked ${right} from ${name}\n`);
  }

  const hasSocket = users.some(
    (user) => user.project === project && user.service === service && user.access !== "host",
  );
  if (granted.length > 0 && !hasSocket) {
    warn(
      harmless(
        `warning: no container of ${name} has Flotilla's socket; the grant applies once one has`,
      ),
    );
  } else if (granted.includes("variables")) {
    const restart = `flotilla compose -p ${project} restart ${service}`;
    await output.write(`A proxy reads the variables again when it starts:\n  ${restart}\n`);
  }
}

function rightsIn(given: readonly string[] = []): DockerRight[] {
  return given.map((right) => {
    if (right === "control" || right === "variables") return right;
    throw new CliError(printable(`unknown right ${right}`), { hint: "use control or variables" });
  });
}
