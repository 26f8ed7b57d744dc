import { isIP } from "node:net";
import { messageOf } from "@flotilla/internal";
import { Command } from "commander";
import { CliError } from "../errors.js";
import { numberOption } from "../options/number-option.js";

/**
 * Creates `flotilla discovery`, the service through which a new cluster's machines find each other.
 */
export function discoveryCommand(): Command {
  return new Command("discovery")
    .description("run a discovery service that bootstraps a new cluster, until Ctrl-C")
    .option("--size <count>", "initial number of store members", "3")
    .option(
      "--listen <address>",
      "address at which the machines reach this service, IP:PORT",
      "127.0.0.1:8087",
    )
    .action(({ size, listen }: { size: string; listen: string }) =>
      serve(numberOption("--size", size), listen),
    );
}

async function serve(size: number, listen: string): Promise<void> {
  const at = listen.lastIndexOf(":");
  const host = listen.slice(0, at).replace(/^\[(.*)\]$/, "$1");
  const port = Number(listen.slice(at + 1));
  if (isIP(host) === 0 || !(port <= 65_535)) {
    throw new CliError(`--listen: "${listen}" is not IP:PORT`, { exitCode: 2 });
  }
  if (host === "0.0.0.0" || host === "::") {
    throw new CliError(`--listen: other machines cannot connect to ${host}`, {
      exitCode: 2,
      hint: "give an address at which they can reach this machine",
    });
  }
  const { startDiscoveryService } = await import("@flotilla/discovery");
  const say = (text: string): void => void process.stdout.write(`${text}\n`);
  const onMember = (member: string, count: number): void => {
    say(`${count} of ${size}: ${member}`);
    if (count === size) say("All members have registered. Press Ctrl-C once they are up.");
  };
  const service = await startDiscoveryService({ host, port, onMember }).catch((error) => {
    throw new CliError(messageOf(error), { hint: "choose another address with --listen" });
  });
  say(
    `Start ${size} machines, each with a unique --name and with\n\n  --discovery ` +
      `${service.createToken(size)}\n`,
  );
  await new Promise<void>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, resolve);
  });
  await service.close();
}
