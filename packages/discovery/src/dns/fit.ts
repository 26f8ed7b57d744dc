import { type Answer, encode, encodingLength, type Packet, TRUNCATED_RESPONSE } from "dns-packet";
import { FLAGS_OFFSET } from "./rcode.js";
import { ANSWER_COUNT_OFFSET, HEADER_BYTES } from "./wire.js";

/** Stands for the question's name, which follows the header (RFC 1035, section 4.1.4). */
const QUESTION_POINTER = Buffer.from([0xc0, HEADER_BYTES]);

/**
 * Encodes a response in at most `limit` bytes. If it is larger, it loses its additional records, and
 * its answers are compressed. Those that still do not fit are left out, and TC is set.
 */
export function fit(packet: Packet, limit: number): Buffer {
  if (encodingLength(packet) <= limit) return encode(packet);
  const { questions = [], answers = [], additionals = [] } = packet;
  const edns = additionals.filter(({ type }) => type === "OPT");
  const frame = encode({ ...packet, answers: [], additionals: edns });
  const fitting: Buffer[] = [];
  let room = limit - frame.length;
  for (const answer of answers) {
    const bytes = compress(answer, questions[0]?.name);
    room -= bytes.length;
    if (room < 0) break;
    fitting.push(bytes);
  }
  frame.writeUInt16BE(fitting.length, ANSWER_COUNT_OFFSET);
  if (fitting.length < answers.length) {
    frame.writeUInt16BE(frame.readUInt16BE(FLAGS_OFFSET) | TRUNCATED_RESPONSE, FLAGS_OFFSET);
  }
  const start = encodingLength({ questions });
  return Buffer.concat([frame.subarray(0, start), ...fitting, frame.subarray(start)]);
}

/** dns-packet writes every name in full. */
function compress(answer: Answer, asked: string | undefined): Buffer {
  if (answer.name !== asked) return encode({ answers: [answer] }).subarray(HEADER_BYTES);
  // The root's name is one byte.
  const unnamed = encode({ answers: [{ ...answer, name: "." }] }).subarray(HEADER_BYTES + 1);
  return Buffer.concat([QUESTION_POINTER, unnamed]);
}
