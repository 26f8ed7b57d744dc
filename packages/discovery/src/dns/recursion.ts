import {
  type DecodedPacket,
  decode,
  encode,
  type Question,
  RECURSION_AVAILABLE,
  RECURSION_DESIRED,
  TRUNCATED_RESPONSE,
} from "dns-packet";
import type { Forwarder } from "./forwarder.js";
import { FLAGS_OFFSET, NOERROR, NXDOMAIN, RCODE_MASK, REFUSED, rcodeOf } from "./rcode.js";
import {
  answer,
  domainOf,
  failure,
  type Reply,
  type Request,
  type ResponderState,
} from "./respond.js";
import { ANSWER_COUNT_OFFSET } from "./wire.js";

/**
 * Answers a client that uses this server as its resolver: from the zone if possible, and with the
 * upstream resolvers for the rest. A buffer is an upstream response, ready to send.
 */
export async function answerRecursively(
  message: Buffer,
  { query, transport }: Request,
  state: ResponderState,
  forwarder: Forwarder,
): Promise<Reply | Buffer> {
  const reply = answer(query, state);
  const question = query.questions?.[0];
  if (question === undefined) return reply;
  const name = question.name.toLowerCase();
  if (reply.rcode === REFUSED && domainOf(name, state) === undefined) {
    const response = await forwarder.ask(message, transport);
    return response === undefined ? failure() : relay(response, name, state);
  }
  const last = reply.answers.at(-1);
  const wantsAddress = query.flag_rd && (question.type === "A" || question.type === "AAAA");
  if (!wantsAddress || last?.type !== "CNAME" || domainOf(last.data, state) !== undefined) {
    return reply;
  }
  return completeAlias(reply, { name: last.data, type: question.type }, forwarder);
}

/** Adjusts the flags of an upstream response to what this server knows. */
function relay(response: Buffer, name: string, state: ResponderState): Buffer {
  let flags = response.readUInt16BE(FLAGS_OFFSET) | RECURSION_AVAILABLE;
  // After a CNAME, NXDOMAIN is about the target and not about the question's name (RFC 6604).
  const deniesName =
    rcodeOf(response) === NXDOMAIN && response.readUInt16BE(ANSWER_COUNT_OFFSET) === 0;
  // NXDOMAIN for `internal` would deny `flotilla.internal` too (RFC 8020).
  if (deniesName && coversOwnNames(name, state)) flags &= ~RCODE_MASK;
  response.writeUInt16BE(flags, FLAGS_OFFSET);
  return response;
}

function coversOwnNames(name: string, { domains, zone }: ResponderState): boolean {
  const isParent = domains.some((domain) => domain.endsWith(`.${name}`));
  return isParent || (zone?.hasReverseName(name) ?? false);
}

/** Appends the addresses of a CNAME's external target: stub resolvers do not follow a bare CNAME. */
async function completeAlias(reply: Reply, target: Question, forwarder: Forwarder): Promise<Reply> {
  const response = await lookUp(target, forwarder);
  if (response === undefined) return failure();
  const rcode = (response.flags ?? 0) & RCODE_MASK;
  // The resolvers do not serve that name, but the client may know one that does.
  if (rcode === REFUSED) return reply;
  if (rcode !== NOERROR && rcode !== NXDOMAIN) return failure();
  const found = response.answers?.filter(({ type }) => type === "CNAME" || type === target.type);
  return {
    ...reply,
    rcode,
    answers: [...reply.answers, ...(found ?? [])],
    authorities: response.authorities?.filter(({ type }) => type === "SOA") ?? [],
  };
}

async function lookUp(target: Question, forwarder: Forwarder): Promise<DecodedPacket | undefined> {
  try {
    const query = encode({ type: "query", flags: RECURSION_DESIRED, questions: [target] });
    let response = await forwarder.ask(query, "udp");
    if (response !== undefined && response.readUInt16BE(FLAGS_OFFSET) & TRUNCATED_RESPONSE) {
      response = await forwarder.ask(query, "tcp");
    }
    return response === undefined ? undefined : decode(response);
  } catch {
    // The stored host is not a DNS name, or the response is malformed.
    return undefined;
  }
}
