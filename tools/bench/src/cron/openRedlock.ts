import { createRequire } from "node:module"

interface Options {
  readonly retryCount: number
}

/** The package has no types. */
interface Redlock {
  lock(name: string, millis: number): Promise<{ unlock(): Promise<void> }>
  quit(): Promise<unknown>
}

/** Opens `redlock` on a connection of its own to one Redis server. */
export const openRedlock = async (store: string, options: Options): Promise<Redlock> => {
  const { Redis } = await import("ioredis")
  const Locks = createRequire(import.meta.url)("redlock") as new (clients: [unknown], options: Options) => Redlock
  return new Locks([new Redis(store)], options)
}
