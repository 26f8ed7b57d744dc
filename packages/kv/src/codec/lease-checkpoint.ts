import type { LeaseId } from "@flotilla/kv-client";
import type { LeaseCheckpoint, Reader, Writer } from "@flotilla/kv-client/internal";

/** Encodes a checkpoint for the log. TTLs round up to milliseconds, so no lease expires early. */
export function writeLeaseCheckpoint(writer: Writer, { term, leases }: LeaseCheckpoint): void {
  for (const { id, remaining } of leases) {
    const mark = writer.mark;
    writer.int(2, Math.ceil(remaining * 1000));
    writer.bigint(1, id);
    writer.close(2, mark);
  }
  writer.int(1, term);
}

export function readLeaseCheckpoint(reader: Reader): LeaseCheckpoint {
  let term = 0;
  const leases: { id: LeaseId; remaining: number }[] = [];
  while (reader.next()) {
    if (reader.field === 1) term = reader.int();
    else if (reader.field === 2) leases.push(readOne(reader));
    else reader.skip();
  }
  // The writer works back to front, which reverses the order.
  return { term, leases: leases.reverse() };
}

function readOne(reader: Reader): { id: LeaseId; remaining: number } {
  let id = 0n;
  let remaining = 0;
  const outer = reader.enter();
  while (reader.next()) {
    if (reader.field === 1) id = reader.int64();
    else if (reader.field === 2) remaining = reader.int() / 1000;
    else reader.skip();
  }
  reader.leave(outer);
  return { id, remaining };
}
