import { commandRunner } from "@flotilla/network/internal";

/** Marks floating addresses, so that one that DHCP or the user has configured is never changed. */
const METRIC = 7979;

/** An IPv4 address of an interface. */
export interface LinkAddress {
  readonly ip: string;
  readonly prefix: number;
  /** Flotilla added it. */
  readonly isFloating: boolean;
  /** Its remaining lifetime. */
  readonly seconds: number;
}

/** A network interface and its IPv4 addresses. */
export interface Link {
  readonly name: string;
  readonly isUp: boolean;
  readonly usesArp: boolean;
  readonly addresses: readonly LinkAddress[];
}

interface ListedLink {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly addr_info: readonly {
    readonly family: string;
    readonly local: string;
    readonly prefixlen: number;
    readonly metric?: number;
    readonly valid_life_time: number;
  }[];
}

const run = commandRunner();

/** Lists this machine's interfaces. */
export async function readLinks(): Promise<Link[]> {
  const listed = JSON.parse(await run(["ip", "-j", "address", "show"])) as ListedLink[];
  return listed.map(({ ifname, flags, addr_info }) => ({
    name: ifname,
    isUp: flags.includes("LOWER_UP"),
    usesArp: flags.includes("BROADCAST") && !flags.includes("NOARP"),
    addresses: addr_info
      .filter(({ family }) => family === "inet")
      .map((each) => ({
        ip: each.local,
        prefix: each.prefixlen,
        isFloating: each.metric === METRIC,
        seconds: each.valid_life_time,
      })),
  }));
}

/** Adds an address or renews it. The kernel removes it after `seconds`, even if flotillad hangs. */
export async function setAddress(ip: string, link: string, seconds: number): Promise<void> {
  const lifetime = ["valid_lft", String(seconds), "preferred_lft", String(seconds)];
  // A /32 adds no route, and is never the source address of the machine's own connections.
  const address = [`${ip}/32`, "dev", link, "metric", String(METRIC)];
  await run(["ip", "address", "replace", ...address, ...lifetime]);
}

/** Removes a floating address from every interface, or with `seconds` limits its lifetime to that. */
export async function expireAddress(ip: string, seconds = 0): Promise<void> {
  for (const { name, addresses } of await readLinks()) {
    const found = addresses.find((each) => each.ip === ip && each.isFloating);
    if (found === undefined) continue;
    if (seconds === 0) await run(["ip", "address", "delete", `${ip}/32`, "dev", name]);
    else if (found.seconds > seconds) await setAddress(ip, name, seconds);
  }
}

/** Debian's package `arping` is another program, with other options, which announces nothing. */
export async function hasUsableArping(): Promise<boolean> {
  return /iputils|BusyBox/.test(await run(["sh", "-c", "arping -V 2>&1 || true"]));
}

/** Sends three gratuitous ARP requests, a second apart, so that neighbours update their caches. */
export async function announceAddress(ip: string, link: string): Promise<void> {
  await run(["arping", "-q", "-U", "-c", "3", "-I", link, ip]);
}

/** Returns the MAC address of a host that answers ARP for an address within a second. */
export async function probeAddress(ip: string, link: string): Promise<string | undefined> {
  // arping exits with 1 both after an answer and after an error.
  const script = 'arping -D -c 1 -w 1 -I "$1" "$2" || true';
  return /reply from \S+ \[([0-9A-F:]+)\]/i.exec(
    await run(["sh", "-c", script, "sh", link, ip]),
  )?.[1];
}
