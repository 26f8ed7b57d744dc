// Opens the host's other firewalls to the underlay's peers as far as to any machine of the cluster.
import { TUNNEL_PORTS, UNDERLAY_LINK } from "../names.js";
import type { UnderlayState } from "../plan/underlay-topology.js";
import { type Run, succeeds } from "./commands.js";
import { type AcceptRule, closedChains, listChains } from "./foreign-chains.js";
import { addMissing, isFirewalld, removeRules, withoutFirewalld } from "./other-firewalls.js";

type Port = NonNullable<AcceptRule["port"]>;

/** The underlay's own table decides what a relay forwards. */
const FROM_LINK: AcceptRule = { direction: "i", prefix: UNDERLAY_LINK };

/** Admits the cluster's ports on the link, and on a relay the packets that it forwards. */
export async function allowUnderlay(run: Run, state: UnderlayState): Promise<void> {
  const all = await listChains(run);
  if (all.some(isFirewalld) && !(await firewalldKnows(run, state))) {
    await changeFirewalld(run, "add", state);
  }
  const { input, forward } = await closedChains(run, withoutFirewalld(all));
  for (const chain of input) await addMissing(chain, inputRules(state), "first");
  if (!state.isRelay) return;
  for (const chain of forward) await addMissing(chain, [FROM_LINK], "last");
}

/** Reverts {@link allowUnderlay} for this state. */
export async function disallowUnderlay(run: Run, state: UnderlayState): Promise<void> {
  const all = await listChains(run);
  if (all.some(isFirewalld)) await changeFirewalld(run, "remove", state);
  await removeRules(run, all, { input: inputRules(state), forward: [FROM_LINK] });
}

/** Tells whether a state no longer needs something that {@link allowUnderlay} added for an earlier one. */
export function needsLess(before: UnderlayState, after: UnderlayState): boolean {
  const kept = new Set(richRules(after));
  const isSameRange = (before.containerRange ?? after.containerRange) === after.containerRange;
  const keepsRelay = after.isRelay || !before.isRelay;
  return !isSameRange || !keepsRelay || richRules(before).some((rule) => !kept.has(rule));
}

function portsOf({ ports }: UnderlayState): Port[] {
  return [
    ...ports.map((number): Port => ({ protocol: "tcp", number })),
    ...Object.values(TUNNEL_PORTS).map((number): Port => ({ protocol: "udp", number })),
  ];
}

function inputRules(state: UnderlayState): AcceptRule[] {
  return portsOf(state).map((port) => ({ ...FROM_LINK, port }));
}

/** A rule of firewalld cannot name a link, and a zone for the link would outlast a reload. */
function richRules(state: UnderlayState): string[] {
  return state.peers.flatMap(({ address }) =>
    portsOf(state).map(
      ({ protocol, number }) =>
        `rule family=ipv4 source address=${address} port port=${number} protocol=${protocol} accept`,
    ),
  );
}

/** firewalld forwards by the sender's zone, so it must trust the containers of the peers. */
async function changeFirewalld(
  run: Run,
  verb: "add" | "remove",
  state: UnderlayState,
): Promise<void> {
  const rules = richRules(state).map((rule) => `--${verb}-rich-rule=${rule}`);
  if (rules.length > 0) await succeeds(run, ["firewall-cmd", ...rules]);
  if (state.containerRange === undefined) return;
  await succeeds(run, [
    "firewall-cmd",
    "--zone=trusted",
    `--${verb}-source=${state.containerRange}`,
  ]);
}

/** Its command takes far longer than a listing. */
async function firewalldKnows(run: Run, state: UnderlayState): Promise<boolean> {
  const listing = await run(["nft", "--terse", "list", "table", "inet", "firewalld"]).catch(
    () => "",
  );
  const sources = [...state.peers.map(({ address }) => address), state.containerRange ?? []].flat();
  return sources.every((source) => listing.includes(`saddr ${source} `));
}
