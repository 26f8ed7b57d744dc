// Reads encoded messages in place (RFC 1035, section 4.1), which is much cheaper than decoding them.

export const HEADER_BYTES = 12;
/** The size of the transaction ID at the start of a message. */
export const ID_BYTES = 2;
const QUESTION_COUNT_OFFSET = 4;
export const ANSWER_COUNT_OFFSET = 6;
const RECORD_COUNT_OFFSETS = [ANSWER_COUNT_OFFSET, 8, 10];
/** The type and class that follow a name. */
const TYPE_AND_CLASS_BYTES = 4;
/** A length of at least this is the first byte of a pointer to another name. */
const POINTER = 0xc0;

/** The place of a record's fields in a message. */
interface RecordPlace {
  readonly type: number;
  readonly ttlOffset: number;
  readonly end: number;
}

/** Returns the offset after the questions. */
function questionsEnd(message: Buffer): number {
  let offset = HEADER_BYTES;
  for (let left = message.readUInt16BE(QUESTION_COUNT_OFFSET); left > 0; left--) {
    offset = nameEnd(message, offset) + TYPE_AND_CLASS_BYTES;
  }
  return offset;
}

/** Returns the records of all sections. Throws a RangeError if the message is cut off. */
export function recordPlaces(message: Buffer): RecordPlace[] {
  const count = RECORD_COUNT_OFFSETS.reduce((sum, at) => sum + message.readUInt16BE(at), 0);
  const places: RecordPlace[] = [];
  for (let end = questionsEnd(message); places.length < count;) {
    const typeOffset = nameEnd(message, end);
    const ttlOffset = typeOffset + TYPE_AND_CLASS_BYTES;
    // The TTL has four bytes, and the length of the data two.
    end = ttlOffset + 6 + message.readUInt16BE(ttlOffset + 4);
    places.push({ type: message.readUInt16BE(typeOffset), ttlOffset, end });
  }
  return places;
}

/** Returns a copy of a response with the transaction ID of a query. */
export function withIdOf(query: Buffer, response: Buffer): Buffer {
  const copy = Buffer.from(response);
  copy.writeUInt16BE(query.readUInt16BE());
  return copy;
}

/** Tells whether a message has a query's ID and repeats its question. Some failures repeat none. */
export function isResponseTo(query: Buffer, message: Buffer): boolean {
  if (message.length < HEADER_BYTES) return false;
  const isResponse = message.readUInt8(ID_BYTES) >= 0x80;
  if (!isResponse || message.readUInt16BE() !== query.readUInt16BE()) return false;
  if (message.readUInt16BE(QUESTION_COUNT_OFFSET) === 0) return true;
  const end = questionsEnd(query);
  const questionOf = (bytes: Buffer): string =>
    bytes.toString("latin1", HEADER_BYTES, end).toLowerCase();
  return questionOf(message) === questionOf(query);
}

function nameEnd(message: Buffer, start: number): number {
  for (let offset = start; ;) {
    const length = message[offset] ?? 0;
    if (length === 0) return offset + 1;
    if (length >= POINTER) return offset + 2;
    offset += 1 + length;
  }
}
