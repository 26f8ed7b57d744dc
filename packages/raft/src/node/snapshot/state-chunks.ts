import { RaftError } from "../../index.js";
import type { StateChunks } from "../types.js";

/** Checks the result of a state machine's `snapshot`. @throws RaftError `invalid-config` */
export function checkState(state: StateChunks): StateChunks {
  const given: object = Object(state);
  if (Symbol.asyncIterator in given || Symbol.iterator in given) return state;
  throw refusal("its result is not iterable");
}

/** Refuses a chunk that would be stored as nothing. @throws RaftError `invalid-config` */
export function checkChunk(chunk: Uint8Array): Uint8Array {
  // `instanceof` fails across realms, such as the VM contexts that tests run in.
  if (ArrayBuffer.isView(chunk) && chunk.length === chunk.byteLength) return chunk;
  throw refusal(`it yielded a value of type ${typeof chunk}`);
}

/** Closes the iterator of a snapshot that failed. */
export async function abandon(state: StateChunks): Promise<void> {
  try {
    await state[Symbol.asyncIterator]().return?.();
  } catch {
    // The caller reports the first failure.
  }
}

function refusal(why: string): RaftError {
  const hint = "write it as `async *snapshot()`, and yield Uint8Arrays";
  return new RaftError(
    "invalid-config",
    `cannot use the state machine's snapshot: ${why}; ${hint}`,
  );
}
