import { PassThrough, Readable } from "node:stream";

/**
 * Gives all items to two readers, at the pace of the slower one. If one of the three fails, the
 * readers' input fails too, and this rejects with the first error once both have stopped.
 */
export async function tee<Item, Result>(
  items: Iterable<Item>,
  first: (items: AsyncIterable<Item>) => Promise<Result>,
  second: (items: AsyncIterable<Item>) => Promise<void>,
): Promise<Result> {
  const options = { objectMode: true, highWaterMark: 1 };
  const source = Readable.from(items, options);
  const [one, two] = [new PassThrough(options), new PassThrough(options)];
  const errors: unknown[] = [];
  function fail(error: unknown): void {
    errors.push(error);
    for (const stream of [source, one, two]) stream.destroy();
  }
  source.on("error", fail);
  const read = (copy: PassThrough) => source.pipe(copy).iterator({ destroyOnReturn: false });
  const [result] = await Promise.all([first(read(one)).catch(fail), second(read(two)).catch(fail)]);
  if (errors.length > 0) throw errors[0];
  return result as Result;
}
