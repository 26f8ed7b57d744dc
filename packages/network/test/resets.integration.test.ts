import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { canRun, type Place, Site } from "./site.js";

const SERVICE = "10.210.240.1";
const DOOMED = "10.210.1.2";
const SURVIVOR = "10.210.0.3";

/** Opens connections, and then only reads. Prints how many of the reads have ended with an error. */
const READER = `use IO::Socket::IP; my ($host, $count) = @ARGV; $| = 1;
my @all = map {
  my $s = IO::Socket::IP->new(PeerHost => $host, PeerPort => 80, GetAddrInfoFlags => 0) or die $@;
  syswrite $s, "?"; sysread $s, my $answer, 99; $s
} 1 .. $count;
print "\\n";
print scalar grep { !defined sysread $_, my $data, 99 } @all`;

async function startReader({ enter }: Place, host: string, count = 1) {
  const [command, ...args] = [...enter, "perl", "-e", READER, host, String(count)];
  const { stdout } = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"] });
  await once(stdout, "data");
  return { errors: text(stdout).then(Number) };
}

describe.skipIf(!canRun)("a client that only reads from a machine that dies", () => {
  let site: Site;
  let worker: Place;

  async function balance(...backends: string[]): Promise<void> {
    site.services = [{ address: SERVICE, backends }];
    await site.apply({}, [site.machines[0]]);
  }

  beforeEach(async () => {
    site = await Site.create(2);
    await site.apply();
    worker = await site.add("worker", { address: "10.210.0.2", networks: ["jobs"] });
    await site.add("survivor", { address: SURVIVOR, networks: ["jobs"] });
    await site.add("doomed", { address: DOOMED, networks: ["jobs"] });
    site.services = [{ address: SERVICE, backends: [DOOMED] }];
    await site.apply();
  });
  afterEach(() => site?.[Symbol.asyncDispose]());

  it("gets an error once the server is gone, however it has connected", async () => {
    const [own, dying] = site.machines;
    const inSubnet = await site.add(
      "fixed",
      { address: "10.210.0.4", networks: ["jobs"] },
      {
        delegate: true,
        endpoints: [{ own: { subnet: "10.5.0.0/24", gateway: "10.5.0.1", address: "10.5.0.9" } }],
      },
    );
    await site.apply();
    const readers = await Promise.all([
      startReader(worker, SERVICE, 450),
      startReader(worker, DOOMED),
      // Java uses IPv6 sockets for IPv4.
      startReader(worker, `::ffff:${SERVICE}`),
      startReader(inSubnet, SERVICE),
      startReader(own, SERVICE),
      startReader(own, DOOMED),
    ]);

    await dying.host.disconnect();
    site.containers = site.containers.filter(({ address }) => address !== DOOMED);
    await balance();
    expect(await Promise.all(readers.map(({ errors }) => errors))).toEqual([450, 1, 1, 1, 1, 1]);
  });

  it("gets it once the machine is unreachable, and keeps its connections to other replicas", async () => {
    const reader = await startReader(worker, SERVICE);
    await balance(SURVIVOR);
    const other = site.flow(worker, `${SERVICE}:80`);
    expect(await other()).toMatch(/^survivor /);
    await balance(SURVIVOR, DOOMED);

    await site.machines[1].host.disconnect();
    site.containers = site.containers.map((container) => ({
      ...container,
      unreachable: container.address === DOOMED,
    }));
    await balance(SURVIVOR);
    expect(await reader.errors).toBe(1);
    expect(await other()).toMatch(/^survivor /);
  });
});
