/** `node:crypto` whose random values come from the seed. Ciphers and hashes are real. */
import crypto from "node:crypto"

import type { Process } from "../world/Process.ts"

/** `node:crypto` of a process, which also serves as the global `crypto`. */
export const cryptoOf = ({ random }: Process) => {
  const randomBytes = (size: number): Buffer =>
    Buffer.from(Array.from({ length: size }, () => Math.floor(random.next() * 256)))
  return {
    ...crypto,
    randomBytes,
    randomUUID: () =>
      randomBytes(16)
        .toString("hex")
        .replace(/^(.{8})(.{4}).(.{3}).(.{3})/, "$1-$2-4$3-8$4-"),
    getRandomValues: (array: Uint8Array) => {
      randomBytes(array.byteLength).copy(new Uint8Array(array.buffer, array.byteOffset, array.byteLength))
      return array
    }
  }
}
