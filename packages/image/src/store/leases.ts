import type { Lease } from "../api/image.js";
import type { Semaphore } from "../concurrency/semaphore.js";
import { ImageError } from "../errors.js";
import { splitDigest } from "../oci/digest.js";
import type { Digest } from "../oci/types.js";

/** The leases of this process. A digest in a lease names an image, a blob or a chain of layers. */
export class Leases {
  readonly #mutex: Semaphore;
  readonly #active = new Set<Set<Digest>>();

  /** The collector holds `mutex` from marking until its garbage is out of reach. */
  constructor(mutex: Semaphore) {
    this.#mutex = mutex;
  }

  /** Creates a lease. Content that exists after `add` has resolved stays until the release. */
  create(): Lease {
    const digests = new Set<Digest>();
    let released = false;
    const release = (): void => {
      released = true;
      this.#active.delete(digests);
    };
    const add = (digest: Digest): void => {
      if (released) throw new ImageError("invalid-argument", "the lease is already released");
      splitDigest(digest);
      this.#active.add(digests.add(digest));
    };
    return {
      add: (digest) => this.#mutex.run(() => add(digest)),
      release,
      [Symbol.asyncDispose]: async () => release(),
    };
  }

  /** Returns everything that is leased. */
  digests(): Digest[] {
    return [...this.#active].flatMap((digests) => [...digests]);
  }
}
