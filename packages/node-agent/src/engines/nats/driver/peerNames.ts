/** A server shows a peer that it has not met since its start only by an id, which NATS derives from the peer's name. */
import { createHash } from "node:crypto"

const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

const peerIdOf = (name: string): string =>
  Array.from(createHash("sha256").update(name).digest().subarray(0, 8), (byte) =>
    digits.charAt(byte % digits.length)
  ).join("")

/** The name, and the same with another number or last letter, by peer id. */
const siblingsOf = (name: string): ReadonlyMap<string, string> => {
  const numbered = [...name.matchAll(/\d+/g)].flatMap(({ 0: { length }, index }) =>
    Array.from({ length: 100 }, (_, number) => [`${number}`, `${number}`.padStart(length, "0")])
      .flat()
      .map((number) => name.slice(0, index) + number + name.slice(index + length))
  )
  const lettered = Array.from(digits, (last) => name.slice(0, -1) + last)
  return new Map([name, ...numbered, ...lettered].map((one) => [peerIdOf(one), one]))
}

/** Thousands of streams may miss the same server. */
const siblings = new Map<string, ReadonlyMap<string, string>>()
const siblingsMax = 1000

/** The name behind a peer id if it is among `names` or resembles one of them, and otherwise the id. */
export const nameOfPeer = (id: string, names: Iterable<string>): string => {
  if (siblings.size > siblingsMax) siblings.clear()
  for (const name of names) {
    if (!siblings.has(name)) siblings.set(name, siblingsOf(name))
    const found = siblings.get(name)?.get(id)
    if (found !== undefined) return found
  }
  return id
}
