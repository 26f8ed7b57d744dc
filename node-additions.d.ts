// Functions of Node 26.15 that @types/node does not declare yet.

declare module "node:util" {
  /** Keeps a rejection of `promise` from being reported as unhandled. A later `await` still throws. */
  function markPromiseAsHandled(promise: Promise<unknown>): void;
}

declare module "node:zlib" {
  /** Computes the CRC-32C (Castagnoli) of `data`. Pass an earlier result as `value` to continue it. */
  function crc32c(data: string | NodeJS.ArrayBufferView, value?: number): number;
}
