/** Which ports a new replica gets. A pair is named by its first port, for clients; the next port is for peers. */

export const portRange = (range: string) => {
  const [first = 0, last = 0] = range.split("-").map(Number)
  return { first, last }
}

/** The pairs in a range such as 20000-29999. A range that is not valid has none. */
export const portPairs = (range: string): ReadonlyArray<number> => {
  const { first, last } = portRange(range)
  if (first < 1024 || last > 65_535) return []
  return Array.from({ length: Math.floor((last - first + 1) / 2) }, (_, index) => first + 2 * index)
}

/**
 * The pairs to try, best first. Clients keep old addresses, so unused pairs come first, and then the others in the
 * order of `used`, which is oldest first. `random`, from 0 to 1, keeps a reinstalled node from handing out its former
 * ports again. `reserved` are the groups' ports.
 */
export const candidatePairs = (
  range: string,
  { held, reserved, used }: Readonly<Record<"held" | "reserved" | "used", ReadonlyArray<number>>>,
  random: number
): ReadonlyArray<number> => {
  const taken = new Set(held.flatMap((port) => [port - 1, port, port + 1]))
  for (const port of reserved) taken.add(port - 1).add(port)
  const free = new Set(portPairs(range).filter((port) => !taken.has(port)))
  const wasUsed = new Set(used)
  const unused = [...free].filter((port) => !wasUsed.has(port))
  const start = Math.floor(random * unused.length)
  return [...unused.slice(start), ...unused.slice(0, start), ...used.filter((port) => free.has(port))]
}
