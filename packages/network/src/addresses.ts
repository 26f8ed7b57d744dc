import { isIPv4 } from "node:net";
import { NetworkError } from "./errors.js";

/** The addresses of a network, as numbers. */
export interface Span {
  readonly first: number;
  readonly size: number;
}

/**
 * The second octets of the preferred ranges. Applications trust 172.16.0.0/12, because Docker's
 * networks are there. Docker takes 172.17 and counts upwards, Compose files mostly name 172.16 to
 * 172.22, 172.28 and 172.30, and AWS has 172.31. That leaves 172.24.0.0/14 for a range to grow in.
 * Its last quarter is the last choice: OpenVPN Access Server gives its clients addresses there, and a
 * host that reaches them by its default route shows no sign of that.
 */
const PREFERRED_OCTETS = [25, 24, 26, 29, 23, 16, 31, 30, 22, 28, 21, 19, 20, 18, 27];

/** Ranges that {@link chooseRange} tries, in order. */
const CANDIDATE_RANGES = [
  ...PREFERRED_OCTETS.map((octet) => `172.${octet}.0.0/16`),
  "10.210.0.0/16",
  "10.173.0.0/16",
  "198.18.0.0/16",
];

/** A range grows only within the private and benchmarking blocks. */
const PRIVATE_BLOCKS = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "198.18.0.0/15"];

const SUBNET_SIZE = 256;

/** Throws `invalid-argument` unless the text is an IPv4 address in dotted decimal. */
export function parseAddress(text: string): number {
  if (!isIPv4(text)) {
    throw new NetworkError("invalid-argument", `${JSON.stringify(text)} is not an IPv4 address`);
  }

  // Each change of a network parses every address several times, so this allocates nothing.
  let address = 0;
  let octet = 0;
  for (let i = 0; i < text.length; i++) {
    if (text[i] === ".") {
      address = address * 256 + octet;
      octet = 0;
    } else {
      octet = octet * 10 + Number(text[i]);
    }
  }
  return address * 256 + octet;
}

export function formatAddress(value: number): string {
  return [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join(".");
}

/** Reads `ADDRESS/PREFIX`. Host bits are ignored. */
export function parseCidr(text: string): Span {
  const [, address, prefix] = /^([\d.]+)\/(\d|[12]\d|3[012])$/.exec(text) ?? [];
  if (address === undefined) {
    throw new NetworkError("invalid-argument", `${JSON.stringify(text)} is not an IPv4 network`, {
      hint: "write ADDRESS/PREFIX, such as 172.27.0.0/16",
    });
  }
  const size = 2 ** (32 - Number(prefix));
  return { first: Math.floor(parseAddress(address) / size) * size, size };
}

export function formatCidr({ first, size }: Span): string {
  return `${formatAddress(first)}/${32 - Math.log2(size)}`;
}

/** Tells whether a network contains an address. */
export function contains(network: string, address: string): boolean {
  const { first, size } = parseCidr(network);
  const offset = parseAddress(address) - first;
  return offset >= 0 && offset < size;
}

/** Tells whether two networks have an address in common. */
export function overlaps(a: string, b: string): boolean {
  const [x, y] = [parseCidr(a), parseCidr(b)];
  return x.first < y.first + y.size && y.first < x.first + x.size;
}

/** Returns the first built-in range that overlaps none of the networks, or undefined. */
export function chooseRange(used: readonly string[]): string | undefined {
  return CANDIDATE_RANGES.find((range) => !used.some((network) => overlaps(range, network)));
}

/**
 * Returns the range of twice the size that contains this one, or undefined if the added half overlaps
 * one of the networks or has public addresses.
 */
export function widenRange(range: string, used: readonly string[]): string | undefined {
  const { first, size } = parseCidr(range);
  const wider = { first: first - (first % (2 * size)), size: 2 * size };
  const added = formatCidr({ first: wider.first === first ? first + size : wider.first, size });
  const isPrivate = PRIVATE_BLOCKS.some(
    (block) => overlaps(block, range) && parseCidr(block).size >= wider.size,
  );
  const isFree = !used.some((network) => overlaps(added, network));
  return isPrivate && isFree ? formatCidr(wider) : undefined;
}

/** Returns the last sixteenth of a range, which holds the service addresses. */
export function serviceRange(range: string): string {
  const { first, size } = parseCidr(range);
  return formatCidr({ first: first + size - size / 16, size: size / 16 });
}

/** Returns the host's address in its subnet, which is the containers' gateway. */
export function gatewayAddress(subnet: string): string {
  return formatAddress(parseCidr(subnet).first + 1);
}

/** Returns the lowest free /24 outside the service addresses, or undefined if there is none. */
export function allocateSubnet(
  range: string,
  taken: ReadonlySet<string>,
  services: string = serviceRange(range),
): string | undefined {
  const all = parseCidr(range);
  for (let { first } = all; first < all.first + all.size; first += SUBNET_SIZE) {
    const subnet = formatCidr({ first, size: SUBNET_SIZE });
    if (!taken.has(subnet) && !overlaps(services, subnet)) return subnet;
  }
  return undefined;
}

/**
 * Returns the next free address after `previous`, or undefined if the subnet is full. Rotating delays
 * reuse, so other machines have forgotten an address's last container before it gets a new one.
 */
export function allocateAddress(
  subnet: string,
  taken: ReadonlySet<string>,
  previous?: string,
): string | undefined {
  const { first, size } = parseCidr(subnet);
  const usable = { first: first + 2, size: size - 3 };
  const isKnown = previous !== undefined && contains(subnet, previous);
  return firstFree(usable, isKnown ? parseAddress(previous) - first - 1 : 0, taken);
}

/**
 * Returns a free service address, or undefined if there is none. The search starts at a hash of the
 * name, so a service that is removed and created again usually gets its old address.
 */
export function allocateServiceAddress(
  range: string,
  name: string,
  taken: ReadonlySet<string>,
  services: string = serviceRange(range),
): string | undefined {
  const { first, size } = parseCidr(services);
  // FNV-1a.
  const hash = Buffer.from(name).reduce(
    (sum, byte) => Math.imul(sum ^ byte, 0x01000193),
    0x811c9dc5,
  );
  return firstFree({ first: first + 1, size: size - 2 }, hash >>> 0, taken);
}

/**
 * Returns a free address of a subnet within `range`, or undefined if there is none. It is the lowest, or
 * with `fromTop` the highest. The subnet's first and last addresses are never free.
 */
export function allocateInSubnet(
  subnet: string,
  taken: ReadonlySet<string>,
  { range = subnet, fromTop = false }: { range?: string | undefined; fromTop?: boolean } = {},
): string | undefined {
  const [whole, part] = [parseCidr(subnet), parseCidr(range)];
  const first = Math.max(whole.first + 1, part.first);
  const last = Math.min(whole.first + whole.size - 2, part.first + part.size - 1);
  for (let i = 0; i <= last - first; i++) {
    const address = formatAddress(fromTop ? last - i : first + i);
    if (!taken.has(address)) return address;
  }
  return undefined;
}

function firstFree(span: Span, start: number, taken: ReadonlySet<string>): string | undefined {
  for (let i = 0; i < span.size; i++) {
    const address = formatAddress(span.first + ((start + span.size + i) % span.size));
    if (!taken.has(address)) return address;
  }
  return undefined;
}
