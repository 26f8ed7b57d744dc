/** The maximum nesting depth to decode. etcd's messages are shallower. */
const DEPTH_MAX = 8;

/**
 * Decodes a protobuf message without its schema, one field per line (`2.1: "key"`). Bytes that
 * parse as a message are shown as one, unless they are printable text. Returns null for an invalid
 * message.
 */
export function wireText(bytes: Buffer, path = "", depth = 0): readonly string[] | null {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = varint(bytes, at);
    if (tag === null || tag.value >> 3n === 0n) return null;
    const name = `${path}${tag.value >> 3n}`;
    const field = fieldAt(bytes, tag.end, Number(tag.value & 7n));
    if (field === null) return null;
    at = field.end;
    if (typeof field.value === "bigint") lines.push(`${name}: ${BigInt.asIntN(64, field.value)}`);
    else lines.push(...textOf(field.value, name, depth));
  }
  return lines;
}

function textOf(value: Buffer, name: string, depth: number): readonly string[] {
  const text = value.toString("latin1");
  if (/^[\x20-\x7e]+$/.test(text)) return [`${name}: ${JSON.stringify(text)}`];
  const inner = depth < DEPTH_MAX ? wireText(value, `${name}.`, depth + 1) : null;
  if (inner === null) return [`${name}: 0x${value.toString("hex")}`];
  return inner.length === 0 ? [`${name}: {}`] : inner;
}

interface Field {
  readonly value: bigint | Buffer;
  readonly end: number;
}

function fieldAt(bytes: Buffer, at: number, wireType: number): Field | null {
  if (wireType === 0) return varint(bytes, at);
  if (wireType === 1) return at + 8 > bytes.length ? null : fixed(bytes, at, 8);
  if (wireType === 5) return at + 4 > bytes.length ? null : fixed(bytes, at, 4);
  if (wireType !== 2) return null;
  const length = varint(bytes, at);
  if (length === null) return null;
  const end = length.end + Number(length.value);
  return end > bytes.length ? null : { value: bytes.subarray(length.end, end), end };
}

function fixed(bytes: Buffer, at: number, size: 4 | 8): Field {
  const value = size === 8 ? bytes.readBigUInt64LE(at) : BigInt(bytes.readUInt32LE(at));
  return { value, end: at + size };
}

function varint(
  bytes: Buffer,
  start: number,
): { readonly value: bigint; readonly end: number } | null {
  let value = 0n;
  for (let at = start; at < bytes.length && at - start < 10; at++) {
    const byte = bytes[at] as number;
    value |= BigInt(byte & 0x7f) << BigInt(7 * (at - start));
    if (byte < 0x80) return { value, end: at + 1 };
  }
  return null;
}
