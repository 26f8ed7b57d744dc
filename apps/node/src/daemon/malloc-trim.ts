/**
 * Returns a function that calls malloc_trim(3). By itself, glibc returns free memory to the system only
 * from the end of its heap. The function does nothing with another C library, or in a Node without FFI.
 */
export function loadMallocTrim(): () => void {
  const { emitWarning } = process;
  // Node warns that node:ffi is experimental, which an operator cannot act on.
  process.emitWarning = () => {};
  try {
    const { functions } = process.getBuiltinModule("node:ffi").dlopen("libc.so.6", {
      malloc_trim: { arguments: ["uint64"], return: "int32" },
    });
    return () => void functions.malloc_trim(0n);
  } catch {
    return () => {};
  } finally {
    process.emitWarning = emitWarning;
  }
}
