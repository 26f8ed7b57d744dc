import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync } from "node:fs";

/**
 * Prints a line once it listens, and then after netlink events, at most ten a second. It exits when its
 * input ends. It is Perl because Node has no netlink sockets, and `nft monitor` would decode every rule.
 */
const WATCH_SCRIPT = String.raw`
use strict;
my ($NETLINK, $RAW, $ROUTE, $NETFILTER, $DONT_WAIT) = (16, 3, 0, 12, 0x40);
my ($LINKS, $IPV4_ROUTES, $IPV4_SETTINGS, $NFTABLES) = (1, 1 << 6, 1 << 23, 1 << 6);
sub subscribe {
  my ($protocol, $groups, $socket) = @_;
  socket($socket, $NETLINK, $RAW, $protocol) && bind($socket, pack 'S x6 L', $NETLINK, $groups)
    or die "netlink: $!\n";
  return $socket;
}
# A change of an address also changes a local route.
my @sockets = (subscribe($ROUTE, $LINKS | $IPV4_ROUTES | $IPV4_SETTINGS), subscribe($NETFILTER, $NFTABLES));
my $all = '';
vec($all, fileno $_, 1) = 1 for \*STDIN, @sockets;
$0 = 'flotilla-netwatch';
while (syswrite STDOUT, "\n") {
  select undef, undef, undef, 0.1;
  select(my $ready = $all, undef, undef, undef);
  exit if vec($ready, 0, 1);
  for my $socket (@sockets) { 1 while defined recv($socket, my $event, 1, $DONT_WAIT) }
}`;

/** Changes that raise no event, such as of WireGuard's peers, are assumed this often. */
const ASSUMED_MS = 300_000;

/** Tells, without running a program, whether a host's network needs to be looked at again. */
export class HostWatch implements Disposable {
  readonly #prefix: readonly string[];
  #watcher: ChildProcess | undefined;
  #hasEvent = false;
  #changedAtMs = 0;

  /** `prefix`, such as an `nsenter` command, goes before the command that watches. */
  constructor(prefix: readonly string[] = []) {
    this.#prefix = prefix;
  }

  /**
   * Returns whether links, routes or firewalls may have changed since the last call, by any program.
   * The first call starts the watch. While that does not work, the result is always true.
   */
  takeChange(): boolean {
    const isOverdue = performance.now() - this.#changedAtMs > ASSUMED_MS;
    const hasChanged = this.#hasEvent || isOverdue || !this.#watcher || usesLegacyIptables();
    this.#watcher ??= this.#start();
    this.#hasEvent = false;
    if (hasChanged) this.#changedAtMs = performance.now();
    return hasChanged;
  }

  [Symbol.dispose](): void {
    this.#watcher?.kill();
  }

  #start(): ChildProcess {
    const [file = "", ...args] = [...this.#prefix, "perl", "-e", WATCH_SCRIPT];
    const watcher = spawn(file, args, { stdio: ["pipe", "pipe", "ignore"] });
    const forget = (): void => {
      if (this.#watcher === watcher) this.#watcher = undefined;
    };
    watcher.on("error", forget).on("close", forget);
    watcher.stdout?.on("data", () => {
      this.#hasEvent = true;
    });
    return watcher;
  }
}

/** Its rules change without an event. */
function usesLegacyIptables(): boolean {
  try {
    return /^filter$/m.test(readFileSync("/proc/net/ip_tables_names", "latin1"));
  } catch {
    return false;
  }
}
