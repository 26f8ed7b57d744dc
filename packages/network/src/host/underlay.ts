import { NetworkError } from "../errors.js";
import { UNDERLAY_LINK } from "../names.js";
import {
  checkUnderlay,
  type ObservedUnderlay,
  planUnderlayPeers,
  planUnderlayRoutes,
  planUnderlayTable,
  ROUTING_TABLE,
  UNDERLAY_PROTOCOL,
  UNDERLAY_TABLE,
} from "../plan/underlay.js";
import { planGates, REMOVE_GATES } from "../plan/underlay-gates.js";
import { hasExposedPeer } from "../plan/underlay-guard.js";
import type { UnderlayState } from "../plan/underlay-topology.js";
import { commandRunner, type Run, runScript, succeeds, withInput } from "./commands.js";
import { observeHost } from "./observe.js";
import { allowUnderlay, disallowUnderlay, needsLess } from "./underlay-firewalls.js";
import { createWireguardLink } from "./wireguard.js";

/** The traffic of one peer, as WireGuard counts it. */
export interface PeerTraffic {
  /** `HOST:PORT`. Absent if no packet has arrived, and none is configured. */
  readonly endpoint: string | undefined;
  /** Milliseconds since the epoch; 0 before the first. */
  readonly handshakeAt: number;
  readonly receivedBytes: number;
}

const FORWARDING = `/proc/sys/net/ipv4/conf/${UNDERLAY_LINK}/forwarding`;
const LIST_ROUTES = `ip -4 -N -oneline route show table all proto ${UNDERLAY_PROTOCOL}`;
const LIST_RULES = `ip -4 -N rule show table ${ROUTING_TABLE}`;

/** Lists all that another program could change. It has neither counters nor the private key. */
const DESCRIBE = [
  `ip -4 -oneline address show dev ${UNDERLAY_LINK}`,
  LIST_ROUTES,
  LIST_RULES,
  `cat ${FORWARDING}`,
  `nft --stateless list table inet ${UNDERLAY_TABLE}`,
  `wg show ${UNDERLAY_LINK} allowed-ips | sort`,
].map((command) => `${command} 2>/dev/null || :`);

/**
 * Makes one host's underlay match an {@link UnderlayState}. Everything stays in place when the process
 * exits, and a new instance takes it over without interrupting traffic. Calls must not overlap.
 */
export class HostUnderlay {
  readonly #run: Run;
  /** The last plan that was applied, and the host's description afterwards. */
  #applied: { readonly plan: string; readonly description: string } | undefined;
  /** The state for which other firewalls were last opened. */
  #opened: UnderlayState | undefined;

  constructor(run: Run = commandRunner()) {
    this.#run = run;
  }

  /** Returns each peer's traffic by its public key. It is empty while the link is missing. */
  async traffic(): Promise<Map<string, PeerTraffic>> {
    // The first line has the private key.
    const dump = await runScript(this.#run, [`wg show ${UNDERLAY_LINK} dump 2>/dev/null | sed 1d`]);
    const rows = dump.split("\n").filter(Boolean);
    return new Map(
      rows.map((row) => {
        const [key = "", , endpoint, , handshake, received] = row.split("\t");
        const traffic = {
          endpoint: endpoint === "(none)" ? undefined : endpoint,
          handshakeAt: Number(handshake) * 1_000,
          receivedBytes: Number(received),
        };
        return [key, traffic];
      }),
    );
  }

  /**
   * Applies a state with the result of `chooseRelays`, and restores what other programs have removed.
   * Returns false if nothing had changed.
   */
  async apply(
    state: UnderlayState,
    relays: ReadonlyMap<string, string>,
    privateKey: string,
  ): Promise<boolean> {
    checkUnderlay(state);
    const plan = JSON.stringify([state, [...relays], privateKey]);
    const applied = this.#applied;
    if (plan === applied?.plan && (await this.#describe()) === applied.description) return false;

    this.#applied = undefined;
    const { hasLink, ...observed } = await this.#observe();
    // A copy of a machine's data directory must not take the original's place at its peers.
    if (!state.claimsAddress && !observed.otherAddresses.includes(state.address)) {
      throw new NetworkError(
        "invalid-argument",
        `this machine does not have the address ${state.address}`,
        {
          hint: "if its address has changed, repeat its set-up, and then add each distant machine again",
        },
      );
    }
    // The firewall comes first, so that the link is never up without it.
    await this.#run(["nft", "-f", "-"], `${planUnderlayTable(state).join("\n")}\n`);
    const isGuarded = hasExposedPeer(state);
    await runScript(this.#run, [
      ...(hasLink ? [] : [createWireguardLink(UNDERLAY_LINK)]),
      ...(isGuarded ? planGates(state) : []),
      ...withInput("ip -batch -", planUnderlayRoutes(state, observed)),
      `echo 1 >${FORWARDING}`,
      ...withInput(
        `wg syncconf ${UNDERLAY_LINK} /dev/stdin`,
        planUnderlayPeers(state, relays, privateKey),
      ),
      ...(isGuarded ? [] : [REMOVE_GATES]),
    ]);
    this.#applied = { plan, description: await this.#describe() };
    return true;
  }

  /** Lets the cluster's traffic on the link through the host's other firewalls. */
  async openFirewalls(state: UnderlayState): Promise<void> {
    checkUnderlay(state);
    const before = this.#opened;
    if (before !== undefined && needsLess(before, state)) await disallowUnderlay(this.#run, before);
    this.#opened = state;
    await allowUnderlay(this.#run, state);
  }

  /** Removes the link with its routes, the rules, and the entries of all firewalls. */
  async remove(state: UnderlayState): Promise<void> {
    checkUnderlay(state);
    this.#applied = undefined;
    const { hasLink, rules } = await this.#observe();
    if (hasLink) await this.#run(["ip", "link", "delete", UNDERLAY_LINK]);
    for (const _ of rules) {
      await succeeds(this.#run, ["ip", "-4", "rule", "delete", "table", String(ROUTING_TABLE)]);
    }
    const table = `table inet ${UNDERLAY_TABLE}`;
    await this.#run(["nft", "-f", "-"], `add ${table}\ndelete ${table}\n`);
    await disallowUnderlay(this.#run, this.#opened ?? state);
    this.#opened = undefined;
  }

  #describe(): Promise<string> {
    return runScript(this.#run, DESCRIBE);
  }

  async #observe(): Promise<ObservedUnderlay & { readonly hasLink: boolean }> {
    const [{ links }, listing] = await Promise.all([
      observeHost(this.#run),
      runScript(this.#run, [LIST_ROUTES, LIST_RULES]),
    ]);
    const own = links.find(({ name }) => name === UNDERLAY_LINK);
    const routes = listing.matchAll(
      new RegExp(`^([\\d.]+) dev ${UNDERLAY_LINK}(?: table (\\d+))?`, "gm"),
    );
    const rules = listing.matchAll(/^(\d+):\s+from (\S+)/gm);
    return {
      hasLink: own !== undefined,
      addresses: own?.addresses ?? [],
      otherAddresses: links.filter((link) => link !== own).flatMap(({ addresses }) => addresses),
      routes: [...routes].map(([, address = "", table = "main"]) => ({ address, table })),
      rules: [...rules].map(([, priority, from = ""]) => ({ priority: Number(priority), from })),
    };
  }
}
